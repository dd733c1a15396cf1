package containerfault

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/inject/docker"
)

// TestProjectChoice looks for the service db, which running projects have.
func TestProjectChoice(t *testing.T) {
	const hasDB, hasWeb = "services: {db: {}}", "services: {web: {}}"
	type files = map[string]string
	shopAndBlog := files{"shop/compose.yml": hasDB, "blog/compose.yml": hasDB}
	required := files{"compose.yml": "name: ${HB_STACK:?required}\n" + hasDB}
	needsPassword := files{"compose.yml": hasDB, ".env": "URL=${HB_USER:?}:${HB_PASSWORD:?}\nCOMPOSE_PROJECT_NAME=shop"}
	const both = "shop=. test=."
	for name, c := range map[string]struct {
		files   files
		running string // PROJECT=DIRECTORY ...; the default is shop=shop
		idle    string // the running project that lacks db
		workdir string
		env     string // NAME=VALUE ...
		named   string // with --project
		inside  string // the command runs in the service runner of the first project, which has this mount: SOURCE:DESTINATION
		oneOff  bool   // that container is one of `compose run`
		from    string // the Compose file of the running projects; the default is compose.yml
		want    string
	}{
		"no file":              {want: "chose shop"},
		"no file, and two":     {running: "shop=shop blog=blog", want: "(blog, shop): choose one with --project"},
		"named":                {files: shopAndBlog, workdir: "shop", named: "blog", want: "chose blog"},
		"beside its file":      {files: shopAndBlog, running: "shop=shop blog=blog", workdir: "shop", want: "chose shop"},
		"below its file":       {files: shopAndBlog, running: "shop=shop blog=blog", workdir: "shop/tests", want: "chose shop"},
		"beside another file":  {files: shopAndBlog, workdir: "blog", want: "start it"},
		"below another file":   {files: shopAndBlog, workdir: "blog/a", want: "start it"},
		"beside one without":   {files: files{"blog/compose.yml": hasWeb}, workdir: "blog", want: "has no service db: pass --project shop"},
		"below one without":    {files: files{"compose.yml": hasWeb}, workdir: "notes", want: "chose shop"},
		"below an override":    {files: files{"compose.yml": hasWeb, "compose.override.yml": hasDB}, workdir: "notes", want: "start it"},
		"below an include":     {files: files{"compose.yml": "include: [db.yml]\n" + hasWeb}, workdir: "notes", want: "start it"},
		"below an invalid one": {files: files{"compose.yml": "{"}, workdir: "notes", want: "start it"},
		"another was removed":  {files: files{"blog/compose.yml": hasDB}, workdir: "blog", want: "start it"},

		"started here with -f": {files: files{"compose.yml": hasDB, "shop/test.yml": hasDB}, workdir: "shop", want: "chose shop"},
		"started here with -p": {files: shopAndBlog, running: "job7=shop blog=blog", workdir: "shop", want: "chose job7"},
		"also started with -p": {files: shopAndBlog, running: "job7=shop shop=shop", workdir: "shop", want: "(job7, shop): choose"},
		"twice with -p":        {files: shopAndBlog, running: "job7=shop job8=shop", workdir: "shop", want: "(job7, job8): choose"},
		"moved":                {files: files{"new/.Shop/compose.yml": hasDB}, workdir: "new/.Shop", want: "chose shop"},
		"a second checkout":    {files: files{"shop/compose.yml": hasDB, "b/shop/compose.yml": hasDB}, workdir: "b/shop", want: "chose shop"},
		"that checkout, with -p": {
			files: files{"shop/compose.yml": hasDB, "b/shop/compose.yml": hasDB}, running: "shop=shop job7=b/shop", workdir: "b/shop",
			want: "(job7, shop): choose"},

		"name in the file":     {files: files{"compose.yml": "name: shop\n" + hasDB}, want: "chose shop"},
		"name in the override": {files: files{"compose.yml": "name: blog\n" + hasDB, "compose.override.yml": "name: shop"}, want: "chose shop"},
		"name with a default":  {files: files{"compose.yml": "name: ${NO_SUCH_NAME:-shop}\n" + hasDB}, want: "chose shop"},
		"name from a variable": {files: files{"compose.yml": "name: ${APP:-blog}\n" + hasDB, ".env": "APP=shop"}, want: "chose shop"},
		"name in .env":         {files: files{"compose.yml": "name: blog\n" + hasDB, ".env": "COMPOSE_PROJECT_NAME=shop"}, want: "chose shop"},
		"name in .env above":   {files: files{"compose.yml": hasDB, ".env": "COMPOSE_PROJECT_NAME=shop"}, workdir: "a", want: "chose shop"},
		"name without a file":  {files: files{".env": "COMPOSE_PROJECT_NAME=Blog"}, running: "shop=shop blog=blog", want: "chose blog"},
		"that name, but -p":    {files: files{".env": "COMPOSE_PROJECT_NAME=blog"}, want: "chose shop"},

		"COMPOSE_FILE":         {files: shopAndBlog, running: "shop=shop blog=blog", env: "COMPOSE_FILE=blog/compose.yml", want: "chose blog"},
		"file in .env":         {files: files{"compose.yml": hasDB, "shop/a.yml": hasDB, ".env": "COMPOSE_FILE=shop/a.yml"}, want: "chose shop"},
		"file in .env is down": {files: files{"blog/a.yml": hasDB, ".env": "COMPOSE_FILE=blog/a.yml"}, running: "shop=.", want: "start it"},
		"environment over .env": {
			files: files{"shop/a.yml": hasDB, ".env": "COMPOSE_FILE=blog/a.yml"}, env: "COMPOSE_FILE=shop/a.yml", want: "chose shop"},
		"files in .env": {
			files: files{"a.yml": hasDB, "b.yml": "name: shop", ".env": "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=a.yml,b.yml"}, want: "chose shop"},
		".env as people save it": {files: files{"compose.yml": hasDB, "shop/a.yml": hasDB,
			".env": "\ufeffexport DIR = 'shop' # ours\r\nCOMPOSE_FILE=old.yml\r\nCOMPOSE_FILE=\"${DIR}/a.yml\"\r\n#COMPOSE_FILE=b.yml\r\n"}, want: "chose shop"},

		"COMPOSE_ENV_FILES": {
			files:   files{"compose.yml": hasDB, ".env": "COMPOSE_PROJECT_NAME=shop", "test.env": "COMPOSE_PROJECT_NAME=test"},
			running: both, env: "COMPOSE_ENV_FILES=test.env", want: "chose test"},
		"that project is down": {
			files:   files{"compose.yml": hasDB, "test.env": "COMPOSE_PROJECT_NAME=test"},
			running: "shop=.", env: "COMPOSE_ENV_FILES=test.env", want: "selects the Compose project test, which does not run"},
		"that file is missing": {
			files: files{"compose.yml": hasDB}, running: "shop=.", env: "COMPOSE_ENV_FILES=test.env", want: "pass --project (running: shop)"},
		"COMPOSE_DISABLE_ENV_FILE": {
			files:   files{"compose.yml": "name: test\n" + hasDB, ".env": "COMPOSE_PROJECT_NAME=shop"},
			running: both, env: "COMPOSE_DISABLE_ENV_FILE=1", want: "chose test"},
		"a required variable":    {files: required, running: both, env: "HB_STACK=test", want: "chose test"},
		"it is not set":          {files: required, running: both, want: "HB_STACK is missing a value: required; fix that, or pass --project"},
		"only one project needs": {files: required, running: "test=.", want: "chose test"},
		"a default name, and another": {
			files: files{"compose.yml": "name: ${HB_STACK:-shop}\n" + hasDB}, running: both, want: "(shop, test): choose"},
		"an invalid .env": {files: files{"compose.yml": hasDB, ".env": "A='b"}, running: "shop=. test=test", want: ".env is invalid"},
		"that file is missing, and the name needs it": {
			files: required, running: "shop=.", env: "COMPOSE_ENV_FILES=test.env", want: "pass --project (running: shop)"},
		".env needs a password": {files: needsPassword, running: both, env: "HB_USER=a HB_PASSWORD=b", want: "(shop, test): choose"},
		"that, with -p":         {files: needsPassword, running: "job7=.", env: "HB_USER=a HB_PASSWORD=b", want: "chose job7"},
		".env needs the name": {
			files:   files{"compose.yml": hasDB, ".env": "COMPOSE_PROJECT_NAME=${HB_STACK:?}"},
			running: both, env: "HB_STACK=test", want: "chose test"},
		"a name that Compose rejects": {
			files:   files{"compose.yml": "name: shop\n" + hasDB, "test.env": "COMPOSE_PROJECT_NAME=тест"},
			running: "shop=.", env: "COMPOSE_ENV_FILES=test.env", want: "COMPOSE_PROJECT_NAME may have only"},
		"COMPOSE_FILE and -p": {
			files: shopAndBlog, running: "job7=shop blog=blog", env: "COMPOSE_FILE=shop/compose.yml", want: "chose job7"},

		"two of other directories": {
			files: files{"blog/compose.yml": hasWeb}, running: "shop=shop test=test", workdir: "blog",
			want: "pass --project shop or --project test to"},
		"the fault service, beside two": {
			running: "ci=ci shop=shop test=test", idle: "ci", inside: ":", want: "pass --project shop or --project test to"},
		"the fault service": {running: "ci=ci shop=shop", inside: ":", want: "chose ci"},
		"a runner": {
			files: shopAndBlog, running: "ci=ci shop=shop", idle: "ci", workdir: "shop/tests", inside: "shop:shop", want: "chose shop"},
		"a runner beside its own db": {
			files: shopAndBlog, running: "ci=ci shop=shop", workdir: "shop/tests", inside: "shop:shop", want: "(ci, shop): choose"},
		"compose run, with a source under another path": {
			files: files{"app/compose.yml": hasDB}, workdir: "app", inside: "host_mnt/shop:app", oneOff: true, want: "chose shop"},
		"compose run, beside the development project": {
			files: shopAndBlog, running: "test=shop/test shop=shop", workdir: "shop", inside: "shop:shop", oneOff: true, want: "chose test"},
		"compose up, beside the development project": {
			files: shopAndBlog, running: "test=shop/test shop=shop", workdir: "shop", inside: "shop:shop", want: "(shop, test): choose"},
		"a runner, before up": {
			files: shopAndBlog, running: "ci=ci", workdir: "shop", inside: "shop:shop", want: "start it"},
		"a development container": {
			files: files{"app/compose.yml": hasDB}, running: "shop=shop app=other", workdir: "app", inside: "shop:app", want: "chose shop"},
		"tests with a file of their own": {
			files: files{"app/compose.yml": hasDB}, running: "shop=shop app=other", workdir: "app", inside: "shop:app", from: "test.yml",
			want: "chose shop"},
		"tests from a subdirectory": {
			files: files{"app/compose.yml": hasDB}, running: "ci=shop/ci", workdir: "app", inside: "shop:app", want: "chose ci"},
		"tests with a copy of the repository": {files: files{"app/compose.yml": hasDB}, workdir: "app", inside: "a:b", want: "chose shop"},
		"a runner with a clone": {
			files: shopAndBlog, running: "ci=ci job7=shop", idle: "ci", workdir: "shop", inside: "a:b", want: "chose job7"},
		"a container with a copy of its file": {
			files: files{"app/compose.yml": "services: {db: {}, runner: {}}"}, workdir: "app", inside: ":", want: "chose shop"},
	} {
		t.Run(name, func(t *testing.T) {
			root := enterLayout(t, c.files, c.workdir, c.env)
			labels := func(running, service string) map[string]string {
				project, dir, _ := strings.Cut(running, "=")
				return map[string]string{
					docker.ProjectLabel: project, docker.ServiceLabel: service, "com.docker.compose.oneoff": "False",
					docker.DirectoryLabel: filepath.Join(root, dir), docker.FilesLabel: cmp.Or(c.from, "compose.yml"),
				}
			}
			var all []docker.Summary
			projects := strings.Fields(cmp.Or(c.running, "shop=shop"))
			for _, running := range projects {
				service := "db"
				if strings.HasPrefix(running, c.idle+"=") {
					service = "runner"
				}
				all = append(all, docker.Summary{State: "running", Labels: labels(running, service)})
			}
			host := &Host{project: c.named, self: new(docker.Container)}
			if source, destination, inside := strings.Cut(c.inside, ":"); inside {
				host.self.Config.Labels = labels(projects[0], "runner")
				if c.oneOff {
					host.self.Config.Labels["com.docker.compose.oneoff"] = "True"
				}
				host.self.Mounts = append(host.self.Mounts,
					struct{ Source, Destination string }{filepath.Join(root, source), filepath.Join(root, destination)})
			}
			choice := host.projectChoice([]string{"db"}, all)
			project, err := choice.choose([]string{"db"})
			got := "chose " + project
			if project == "" || project == c.idle {
				got = cmp.Or(err, choice.explainMissing("db")).Error()
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}
