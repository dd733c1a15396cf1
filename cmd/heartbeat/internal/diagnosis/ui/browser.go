package ui

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
)

// OpenBrowser shows the address in the user's browser. Everybody may read the
// command lines of a machine, so the browser is given a private file that leads
// there. The caller removes the file, once the page has been reached or is over.
func OpenBrowser(address string) (file string, err error) {
	var opener []string
	switch runtime.GOOS {
	case "darwin":
		opener = []string{"open"}
	case "windows":
		opener = []string{"rundll32", "url.dll,FileProtocolHandler"}
	default:
		if os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "" {
			return "", errors.New("there is no display")
		}
		opener = []string{"xdg-open"}
	}
	f, err := os.CreateTemp("", "heartbeat-ui-*.html") // mode 0600
	if err != nil {
		return "", fmt.Errorf("cannot create the redirect file: %w", err)
	}
	_, err = fmt.Fprintf(f, "<!doctype html>\n<meta charset=\"utf-8\">\n<title>heartbeat</title>\n<meta http-equiv=\"refresh\" content=\"0;url=%s\">\n", address)
	if err = errors.Join(err, f.Close()); err == nil {
		cmd := exec.Command(opener[0], append(opener[1:], f.Name())...)
		cmd.SysProcAttr = apart()
		if err = cmd.Start(); err == nil {
			go func() { _ = cmd.Wait() }() // it may become the browser, and outlive this process
			return f.Name(), nil
		}
	}
	_ = os.Remove(f.Name())
	return "", err
}
