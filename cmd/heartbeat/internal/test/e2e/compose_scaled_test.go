//go:build unix && system

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

// startComposeUI starts the service ui, and returns a function that fetches its finding.
func startComposeUI(t *testing.T, p *project) func() (string, error) {
	p.must(2*time.Minute, p.with("up", "-d", "ui")...)
	container, page := p.container("ui"), regexp.MustCompile(`(http://127.0.0.1:\d+)/#token=(\w{26})\s*$`)
	return func() (string, error) {
		log := p.must(time.Minute, "docker", "logs", container)
		match := page.FindStringSubmatch(log)
		if match == nil {
			return "", fmt.Errorf("no URL in:\n%s", log)
		}
		request, _ := http.NewRequestWithContext(t.Context(), "GET", match[1]+"/partition", nil)
		request.Header.Set("Authorization", "Bearer "+match[2])
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return string(body), err
	}
}

// testScaledSplit cuts the replicas of the service node off. Only their own views show that they have not crashed.
func testScaledSplit(t *testing.T, p *project, finding func() (string, error)) {
	p.must(2*time.Minute, p.with("run", "--rm", "fault", "partition", "n1,n2,n3,n4", "node", "--for", "10m", "--detach")...)
	eventually(t, func() error {
		if text, err := finding(); !strings.Contains(text, "Network partition: ") {
			return fmt.Errorf("the page names no partition: %s (%v)", text, err)
		}
		return nil
	})
	p.prints("Network partition: ", 1, p.with("run", "--rm", "partitions")...)
	p.must(time.Minute, program, "fault", "clear", "--containers", "--project", p.name)
}
