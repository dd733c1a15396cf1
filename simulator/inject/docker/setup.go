package docker

import (
	"context"
	"slices"
)

// Setup has the properties of an engine that decide how its host reaches a container.
type Setup struct {
	Podman   bool
	Rootless bool
	// Remapped says that containers get a user namespace by default, as with userns-remap.
	Remapped bool
	// PortDriver is that of RootlessKit. Not every rootless engine reports it.
	PortDriver string
	// Local says that the engine listens on a Unix socket.
	Local bool
}

// Setup asks the engine how it is set up.
func (c *Client) Setup(ctx context.Context) (Setup, error) {
	var info struct {
		SecurityOptions []string
		Rootless        bool // only from Podman
	}
	var version struct {
		Components []struct {
			Name    string
			Details struct{ PortDriver string }
		}
	}
	if err := c.call(ctx, "GET", "/info", nil, &info); err != nil {
		return Setup{}, err
	}
	if err := c.call(ctx, "GET", "/version", nil, &version); err != nil {
		return Setup{}, err
	}
	s := Setup{
		Rootless: info.Rootless || slices.Contains(info.SecurityOptions, "name=rootless"),
		Remapped: slices.Contains(info.SecurityOptions, "name=userns"),
		Local:    c.engine.network == "unix",
	}
	for _, component := range version.Components {
		switch component.Name {
		case "Podman Engine":
			s.Podman = true
		case "rootlesskit":
			s.PortDriver = component.Details.PortDriver
		}
	}
	return s, nil
}
