package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

var manifests = []string{"DaemonSet", "StatefulSet"}

func readManifest(t *testing.T, kind string) []byte {
	data, err := os.ReadFile(filepath.Join(repository(t), "docs", "kubernetes", strings.ToLower(kind)+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestManifestsDecodeStrictly(t *testing.T) {
	testtier.System(t)
	decoder := filepath.Join(t.TempDir(), "decode")
	if out, err := exec.Command("go", "build", "-C", "testdata/kubernetes", "-o", decoder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	decode := func(manifest []byte) (string, error) {
		cmd := exec.Command(decoder)
		cmd.Stdin = bytes.NewReader(manifest)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, kind := range manifests {
		manifest := readManifest(t, kind)
		if out, err := decode(manifest); err != nil || !strings.Contains(out, "\n"+kind+"\n") {
			t.Errorf("%s: %v\n%s", kind, err, out)
		}
		if out, _ := decode(bytes.ReplaceAll(manifest, []byte("readinessProbe"), []byte("readinessprobe"))); !strings.Contains(out, "unknown field") {
			t.Errorf("a typo in the %s passes: %s", kind, out)
		}
	}
}

// The stand-in for the kubelet schedules nothing, so these lines are only pinned.
func TestManifestsPlaceTheirPods(t *testing.T) {
	const linux = "nodeSelector: {kubernetes.io/os: linux}"
	for kind, lines := range map[string][]string{
		"DaemonSet": {linux, "tolerations: [{operator: Exists}]", "priorityClassName: heartbeat-node", "ephemeral: true"},
		"StatefulSet": {linux, "podAntiAffinity:", "requiredDuringSchedulingIgnoredDuringExecution:",
			"unhealthyPodEvictionPolicy: AlwaysAllow"},
	} {
		for _, line := range lines {
			wantIn(t, string(readManifest(t, kind)), line)
		}
	}
}

func TestStatefulSetIsNamedAfterItsNamespace(t *testing.T) {
	manifest := strings.Join(strings.Fields(string(readManifest(t, "StatefulSet"))), " ")
	wantIn(t, manifest, "- name: HEARTBEAT_CLUSTER_NAME valueFrom: {fieldRef: {fieldPath: metadata.namespace}}",
		`replace valueFrom with "value: heartbeat"`)
}

// kubeObject has the fields of the manifests that kubelet acts on.
type kubeObject struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		PublishNotReady bool `yaml:"publishNotReadyAddresses"`
		Selector        map[string]any
		Template        struct {
			Metadata struct{ Labels map[string]any }
			Spec     podSpec
		}
	}
}

type podSpec struct {
	Security struct {
		User    int `yaml:"runAsUser"`
		Group   int `yaml:"runAsGroup"`
		FSGroup int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	Init       []containerSpec `yaml:"initContainers"`
	Containers []containerSpec
	Volumes    []struct {
		Name      string
		ConfigMap *struct{ Name string } `yaml:"configMap"`
		EmptyDir  *struct{}              `yaml:"emptyDir"`
		HostPath  *struct{ Path string } `yaml:"hostPath"`
		Secret    *struct {
			Mode fs.FileMode `yaml:"defaultMode"`
		}
	}
}

type containerSpec struct {
	Name     string
	Command  []string
	Restart  string `yaml:"restartPolicy"`
	Args     []string
	Security struct {
		User         *int `yaml:"runAsUser"`
		Capabilities struct{ Add []string }
	} `yaml:"securityContext"`
	Env []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Liveness  httpProbe `yaml:"livenessProbe"`
	Readiness httpProbe `yaml:"readinessProbe"`
	Mounts    []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
}

// all returns the containers in the order in which they start. The agent is the first.
func (p podSpec) all() []containerSpec { return slices.Concat(p.Init, p.Containers) }

type httpProbe struct {
	Get struct {
		Path string
		Port int
	} `yaml:"httpGet"`
}

func (p httpProbe) expect(ip netip.Addr, status int) func() error {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	return func() error {
		resp, err := client.Get(fmt.Sprintf("http://%v:%d%s", ip, p.Get.Port, p.Get.Path))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status {
			return fmt.Errorf("%s on %v: %s %s", p.Get.Path, ip, resp.Status, body)
		}
		return nil
	}
}

// kubelet runs a manifest's pods as Docker containers, with the owners, modes and links of Kubernetes' volumes. Each
// pod stands for a node of its own.
type kubelet struct {
	*project
	namespace  string
	service    string
	pod        podSpec
	setup      []containerSpec // the init containers that are no sidecars, which pod.Init omits
	configMaps map[string]map[string]string
	keyring    string
	lastIP     netip.Addr
	claims     map[string]string // directories, by pod, by pod and host path, or by address and emptyDir
}

func (k *kubelet) check(errs ...error) {
	k.t.Helper()
	if err := errors.Join(errs...); err != nil {
		k.t.Fatal(err)
	}
}

func (k *kubelet) load(kind string) {
	k.configMaps = map[string]map[string]string{}
	var selector map[string]any
	for documents := yaml.NewDecoder(bytes.NewReader(readManifest(k.t, kind))); ; {
		var o kubeObject
		err := documents.Decode(&o)
		if err == io.EOF {
			return
		}
		switch k.check(err); o.Kind {
		case "ConfigMap":
			k.configMaps[o.Metadata.Name] = o.Data
		case "Service":
			if k.service, selector = o.Metadata.Name, o.Spec.Selector; !o.Spec.PublishNotReady {
				k.t.Fatal("without publishNotReadyAddresses, no agent finds a seed")
			}
		case kind:
			if k.pod = o.Spec.Template.Spec; fmt.Sprint(selector) != fmt.Sprint(o.Spec.Template.Metadata.Labels) {
				k.t.Fatal("the Service does not select the pods")
			}
			for len(k.pod.Init) > 0 && k.pod.Init[0].Restart != "Always" {
				k.setup, k.pod.Init = append(k.setup, k.pod.Init[0]), k.pod.Init[1:]
			}
		}
	}
}

// volume returns a volume's directory. One that the pod does not list comes from a claim, and outlives the pod.
// The address tells a pod from its replacement, which gets new emptyDirs.
func (k *kubelet) volume(pod string, ip netip.Addr, name string) string {
	claim := true
	dir, group := k.t.TempDir(), k.pod.Security.FSGroup
	k.check(os.Chown(dir, 0, group), os.Chmod(dir, 0o777|fs.ModeSetgid))
	for _, v := range k.pod.Volumes {
		claim = claim && v.Name != name
		files, mode := map[string]string{"keyring.json": k.keyring}, fs.FileMode(0o644)
		switch {
		case v.Name != name:
			continue
		case v.EmptyDir != nil:
			key := ip.String() + "/" + name
			k.claims[key] = cmp.Or(k.claims[key], dir)
			return k.claims[key]
		case v.HostPath != nil:
			k.check(os.Chown(dir, 0, 0), os.Chmod(dir, 0o755))
			k.claims[pod+v.HostPath.Path] = cmp.Or(k.claims[pod+v.HostPath.Path], dir)
			return k.claims[pod+v.HostPath.Path]
		case v.ConfigMap != nil:
			files = k.configMaps[v.ConfigMap.Name]
		case v.Secret != nil:
			mode = cmp.Or(v.Secret.Mode, mode)
		default:
			continue
		}
		k.check(os.Mkdir(dir+"/..2026_01_01", 0o755), os.Chmod(dir+"/..2026_01_01", 0o755), os.Symlink("..2026_01_01", dir+"/..data"))
		for file, text := range files {
			path := dir + "/..data/" + file
			k.check(os.WriteFile(path, []byte(text), 0), os.Chown(path, 0, group), os.Chmod(path, mode), os.Symlink("..data/"+file, dir+"/"+file))
		}
	}
	if claim {
		k.claims[pod] = cmp.Or(k.claims[pod], dir)
		return k.claims[pod]
	}
	return dir
}

// dockerRun returns the command for a container, up to the image. The mount named writable ignores readOnly.
func (k *kubelet) dockerRun(container containerSpec, name string, ip netip.Addr, writable string) []string {
	security := k.pod.Security
	if container.Security.User != nil {
		security.User = *container.Security.User
	}
	argv := []string{"docker", "run", "--read-only", "--cap-drop=ALL", "--security-opt=no-new-privileges", "--no-healthcheck",
		fmt.Sprintf("--user=%d:%d", security.User, security.Group), fmt.Sprint("--group-add=", security.FSGroup)}
	// The containers of other tests would not be on this pod's node. At an equal CPU weight they can delay a voter by
	// seconds, and every renewal needs both remaining voters while a pod is replaced.
	argv = append(argv, "--cpu-shares=65536")
	for _, capability := range container.Security.Capabilities.Add {
		argv = append(argv, "--cap-add="+capability)
	}
	fields := map[string]string{
		"metadata.name": name, "metadata.namespace": k.namespace, "spec.nodeName": name, "status.podIP": ip.String(),
	}
	for _, env := range container.Env {
		argv = append(argv, "--env="+env.Name+"="+cmp.Or(env.Value, fields[env.From.Field.Path]))
	}
	for _, m := range container.Mounts {
		argv = append(argv, fmt.Sprintf("--mount=type=bind,src=%s,dst=%s,readonly=%v", k.volume(name, ip, m.Name), m.Path, m.ReadOnly && m.Name != writable))
	}
	return argv
}

type runningPod struct {
	name       string
	ip         netip.Addr
	containers []string // as in podSpec.all
}

// start runs a pod at a new address. Only one that is published can be found under the Service's name.
func (k *kubelet) start(name string, published bool) *runningPod {
	k.lastIP = k.lastIP.Next()
	pod := &runningPod{name: name, ip: k.lastIP}
	for _, spec := range k.setup { // the host's busybox stands in for that image
		busybox := "--mount=type=bind,readonly,dst=/busybox,src=" + testtier.NeedProgram(k.t, "busybox")
		options := []string{"--rm", "--network=none", busybox, "--entrypoint=/busybox", k.name}
		k.must(time.Minute, slices.Concat(k.dockerRun(spec, name, pod.ip, ""), options, spec.Command)...)
	}
	for i, spec := range k.pod.all() {
		if i < len(k.pod.Init) && spec.Restart != "Always" {
			k.t.Fatalf("%s is no sidecar, so the other containers would never start", spec.Name)
		}
		container := fmt.Sprint(k.name, "-", pod.ip, "-", spec.Name)
		argv := append(k.dockerRun(spec, name, pod.ip, ""), "--detach", "--name="+container)
		if i > 0 {
			argv = append(argv, "--network=container:"+pod.containers[0])
		} else if argv = append(argv, "--network="+k.name, "--ip="+pod.ip.String(), "--dns=127.0.0.1"); published {
			argv = append(argv, "--network-alias="+k.service)
		}
		if spec.Command != nil {
			argv = append(argv, "--entrypoint=")
		}
		k.t.Cleanup(func() {
			if k.t.Failed() {
				out, _ := exec.Command("docker", "logs", "--tail=20", container).CombinedOutput()
				k.t.Logf("%s of %s at %v:\n%s", spec.Name, name, pod.ip, out)
			}
			k.must(time.Minute, "docker", "rm", "--force", container)
		})
		k.must(time.Minute, slices.Concat(argv, []string{k.name}, spec.Command, spec.Args)...)
		pod.containers = append(pod.containers, container)
	}
	return pod
}

// stop ends the ordinary containers together, and then the sidecars.
func (k *kubelet) stop(pod *runningPod) {
	stop := []string{"docker", "stop", "-t", "30"}
	k.must(time.Minute, append(stop, pod.containers[len(k.pod.Init):]...)...)
	for _, sidecar := range slices.Backward(pod.containers[:len(k.pod.Init)]) {
		k.must(time.Minute, append(stop, sidecar)...)
	}
}

func (k *kubelet) readiness(pod *runningPod, status int) func() error {
	return k.pod.all()[0].Readiness.expect(pod.ip, status)
}

// says runs heartbeat in a container, and checks that it succeeds and prints a text that many times.
func (k *kubelet) says(container, command, text string, times int) func() error {
	return func() error {
		out, err := k.run(time.Minute, append([]string{"docker", "exec", container, "/heartbeat"}, strings.Fields(command)...)...)
		if err == nil && strings.Count(out, text) < times {
			err = fmt.Errorf("%s: want %q %d times:\n%s", command, text, times, out)
		}
		return err
	}
}

func (k *kubelet) exec(container, command string) error { return k.says(container, command, "", 0)() }

// besideDaemon runs heartbeat in an application's pod that mounts the socket of the DaemonSet's agent.
func (k *kubelet) besideDaemon(daemon *runningPod, command string) error {
	argv := []string{"docker", "run", "--rm", "--network=none", "--user=1000:1000", "--group-add=65532",
		"--mount=type=bind,readonly,dst=/run/heartbeat,src=" + k.volume(daemon.name, daemon.ip, "run"), k.name}
	_, err := k.run(time.Minute, append(argv, strings.Fields(command)...)...)
	return err
}

// bootstrap runs the guide's command, once the pods have met.
func (k *kubelet) bootstrap(first *runningPod) {
	guide, err := os.ReadFile(filepath.Join(repository(k.t), "docs", "start/containers.md"))
	k.check(err)
	wantIn(k.t, string(guide), "/heartbeat "+setPodVoters+" --new")
	eventually(k.t, k.says(first.containers[0], "members --state alive -o names", "heartbeat-", 3))
	k.check(k.exec(first.containers[0], setPodVoters+" --new"))
}

const setPodVoters = "lead voters heartbeat-0 heartbeat-1 heartbeat-2"

// checkBeforeDrain runs the guide's check, which must find a pod that is cut off although that pod stays ready.
func (k *kubelet) checkBeforeDrain(pods []*runningPod) {
	guide, err := os.ReadFile(filepath.Join(repository(k.t), "docs", "start/containers.md"))
	k.check(err)
	wantIn(k.t, string(guide), "-c heartbeat -- /heartbeat status && kubectl drain")
	status := func() error { return k.exec(pods[0].containers[0], "status") }
	eventually(k.t, status)
	app := func(i int) string { return pods[i].containers[1] }
	cutOff := &boxes{project: *k.project, image: k.name}
	fault := cutOff.partition(fmt.Sprintf("%s,%s %s --for 5m", app(0), app(1), app(2)))
	eventually(k.t, func() error {
		if err := status(); !strings.Contains(fmt.Sprint(err), pods[2].name) {
			return fmt.Errorf("status does not fail for %s: %v", pods[2].name, err)
		}
		return nil
	})
	k.check(k.readiness(pods[2], http.StatusOK)())
	fault.heal()
}

func (k *kubelet) newKey() string {
	key, err := gossip.GenerateKey(256)
	k.check(err)
	return `"` + key + `"`
}

// refuses checks that the pod's configuration is invalid.
func (k *kubelet) refuses(writable, want string) {
	k.t.Helper()
	argv := append(k.dockerRun(k.pod.all()[0], "p", netip.MustParseAddr("127.0.0.1"), writable), "--rm", "--network=none", k.name, "config", "check")
	if _, err := k.run(time.Minute, argv...); err == nil || !strings.Contains(err.Error(), want) {
		k.t.Errorf("want %q: %v", want, err)
	}
}

// newKubelet builds the image, and creates a network for the pods of a manifest.
func newKubelet(t *testing.T, kind string) *kubelet {
	need(t, os.Getuid() == 0 && exec.Command("docker", "info").Run() == nil, "root and a Docker engine")
	p := &project{t: t, name: fmt.Sprint("heartbeat-pods-", os.Getpid(), "-", rand.Uint32()), root: t.TempDir()}
	p.must(time.Minute, "install", "-m755", program, "heartbeat")
	p.must(time.Minute, "sh", "-c", `"$0" >Dockerfile`, filepath.Join(repository(t), "scripts/package/dockerfile.sh"))
	p.must(5*time.Minute, "docker", "build", "--no-cache", "-t", p.name, ".")
	t.Cleanup(func() { p.must(time.Minute, "docker", "rmi", p.name) })
	// Docker picks a free subnet, but assigns fixed addresses only in one that was given explicitly.
	p.must(time.Minute, "docker", "network", "create", p.name)
	subnet := strings.TrimSpace(p.must(time.Minute, "docker", "network", "inspect", "-f", "{{(index .IPAM.Config 0).Subnet}}", p.name))
	p.must(time.Minute, "docker", "network", "rm", p.name)
	p.must(time.Minute, "docker", "network", "create", "--internal", "--subnet", subnet, p.name)
	t.Cleanup(func() { p.must(time.Minute, "docker", "network", "rm", p.name) })

	k := &kubelet{project: p, lastIP: netip.MustParsePrefix(subnet).Addr().Next(), claims: map[string]string{}}
	k.namespace = "shop"
	k.keyring = "[" + k.newKey() + "]"
	k.load(kind)
	return k
}

func TestManifestsInContainers(t *testing.T) {
	testtier.System(t)
	for _, kind := range manifests {
		t.Run(kind, func(t *testing.T) {
			k := newKubelet(t, kind)
			t.Parallel()
			k.configMaps[k.service+"-services"] = map[string]string{"web.yaml": "name: web\nport: 8080\n"}
			first := k.start("heartbeat-0", false)
			eventually(t, k.pod.all()[0].Liveness.expect(first.ip, http.StatusOK))
			k.check(k.readiness(first, http.StatusServiceUnavailable)()) // it finds no seed
			pods := []*runningPod{first, k.start("heartbeat-1", true), k.start("heartbeat-2", true)}
			agent, app := first.containers[0], first.containers[len(first.containers)-1]
			eventually(t, k.says(agent, "services web", ":8080", 3))
			if kind == "StatefulSet" {
				k.check(k.readiness(first, http.StatusServiceUnavailable)())
				k.bootstrap(first)
			}
			for _, pod := range pods {
				eventually(t, k.readiness(pod, http.StatusOK))
			}
			report, err := k.run(time.Minute, "docker", "exec", agent, "/heartbeat", "doctor")
			wantIn(t, fmt.Sprint(report, err), pods[1].ip.String()) // it has found the seeds in the agent's settings
			status, err := k.run(time.Minute, "docker", "exec", agent, "/heartbeat", "status")
			if text := fmt.Sprint(status, err); strings.Contains(text, "every local user") {
				t.Errorf("status advises against the manifest's roles: %s", text)
			}
			err = k.exec(app, "--address 127.0.0.1:7980 sessions open user-42")
			if err == nil || !strings.Contains(err.Error(), "needs app") {
				t.Errorf("a client of the TCP port opens a session: %v", err)
			}
			asApp := func(command string) error { return k.exec(app, command) }
			if kind == "DaemonSet" {
				asApp = func(command string) error { return k.besideDaemon(first, command) }
			}
			k.check(asApp("beat shop --every 1h"), asApp("sessions open user-42"))
			if err := asApp("tags set by=app"); err == nil || !strings.Contains(err.Error(), "admin") {
				t.Errorf("an application changes tags: %v", err)
			}
			k.check(k.exec(agent, "tags set by=admin"))
			if kind == "StatefulSet" { // the watchdog's socket needs a temporary directory
				k.check(asApp("lead run watched --watchdog 1m --tries 1 -- /heartbeat version"))
				k.checkBeforeDrain(pods)
			}
			if err := k.exec(agent, "keys rotate"); err == nil || !strings.Contains(err.Error(), "read-only") {
				t.Errorf("a rotation with a read-only keyring: %v", err)
			}

			if kind == "DaemonSet" { // a replaced pod keeps its drains
				k.check(k.exec(agent, "drain web -m repairs"))
				k.stop(first)
				eventually(t, k.says(k.start(first.name, true).containers[0], "services web", "repairs", 1))
			}

			k.refuses("keys", "can be read by others")
			k.refuses("services", "world-writable")
			for _, v := range k.pod.Volumes {
				if v.Secret != nil {
					v.Secret.Mode = 0 // Kubernetes' default
				}
			}
			k.refuses("", "defaultMode: 0440")
		})
	}
}
