package containerfault

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// enterLayout writes the files below a new directory, which it returns. It then changes to workdir, and sets env
// (NAME=VALUE ...) in place of Compose's variables.
func enterLayout(t *testing.T, files map[string]string, workdir, env string) (root string) {
	root = t.TempDir()
	for path, content := range files {
		path = filepath.Join(root, path)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(filepath.Join(root, workdir), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, workdir))
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "COMPOSE_") {
			t.Setenv(name, "") // restores it after the test
			_ = os.Unsetenv(name)
		}
	}
	for variable := range strings.FieldsSeq(env) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return root
}

func TestProjectNameIsThatOfCompose(t *testing.T) {
	type files = map[string]string
	for title, c := range map[string]struct {
		name      string // in compose.yaml
		files     files
		env, want string
	}{
		"a byte-order mark":    {"${HB_APP}", files{".env": "\ufeffHB_APP=shop\r\n"}, "", "shop"},
		"required":             {"${HB_APP:?set it}", files{".env": "HB_APP=shop"}, "", "shop"},
		"nested":               {"${HB_STACK:-${HB_APP}}", files{".env": "HB_APP=shop"}, "", "shop"},
		"an alternative":       {"shop${HB_BRANCH:+-$HB_BRANCH}", files{".env": "HB_BRANCH=fix"}, "", "shop-fix"},
		"set, but empty":       {"shop${HB_APP-x}", files{".env": "HB_APP=y"}, "HB_APP=", "shop"},
		"a value of two lines": {"shop", files{".env": "KEY='a\nCOMPOSE_PROJECT_NAME=b\n'"}, "", "shop"},
		"nothing is left":      {"${HB_APP}__", nil, "", "dir"},
		"a directory .env":     {"shop", files{".env/bin/python": ""}, "", "shop"},
		"two documents":        {"blog\n---\nname: shop", nil, "", "shop"},
		"two overrides":        {"a", files{"compose.override.yml": "name: shop", "docker-compose.override.yml": "name: b"}, "", "shop"},
		"two env files": {
			"${HB_APP}", files{"a": "HB_A=x\nHB_B=y", "b": "HB_B=z\nHB_APP=$HB_A$HB_B"}, "COMPOSE_ENV_FILES=a,b", "xz"},
		"they replace .env": {"shop", files{".env": "COMPOSE_PROJECT_NAME=blog", "a": ""}, "COMPOSE_ENV_FILES=a", "shop"},
		".env lists others": {"shop", files{".env": "COMPOSE_ENV_FILES=a", "a": "COMPOSE_PROJECT_NAME=blog"}, "", "shop"},
	} {
		t.Run(title, func(t *testing.T) {
			all := files{"dir/compose.yaml": "services: {db: {}}\nname: " + c.name}
			for path, content := range c.files {
				all["dir/"+path] = content
			}
			enterLayout(t, all, "dir", c.env)
			if got := findComposeProject(nil); got.name != c.want {
				t.Errorf("got %q (%v), want %q", got.name, got.err, c.want)
			}
		})
	}
}

// Errors print both the project's name and the reason why it is unknown.
func TestEnvFilesAreNotQuoted(t *testing.T) {
	for title, content := range map[string]string{
		"an open quote":        `PASSWORD="hunter2`,
		"no name":              "hunter2!",
		"an open brace":        "PASSWORD=hunter2${",
		"a legacy code page":   "PASSWORD=hunter2\xfc",
		"two on one line":      "COMPOSE_PROJECT_NAME=test PASSWORD=hunter2",
		"a comment with a tab": "COMPOSE_PROJECT_NAME=test\t# hunter2",
	} {
		t.Run(title, func(t *testing.T) {
			for _, file := range []string{"compose.yaml", "other.yaml"} {
				enterLayout(t, map[string]string{file: "services: {db: {}}", ".env": content}, "", "")
				if got := findComposeProject(nil); got.err == nil || strings.Contains(got.name+got.err.Error(), "hunter2") {
					t.Errorf("beside %s: got %q (%v), want an error without the password", file, got.name, got.err)
				}
			}
		})
	}
}
