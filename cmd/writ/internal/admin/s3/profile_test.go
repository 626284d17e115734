package s3

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const testKeys = "aws_access_key_id = a\naws_secret_access_key = hunter2\n"

// writeHome returns the variable for a home directory with the two files of the AWS CLI.
func writeHome(t *testing.T, credentials, config string) string {
	home := t.TempDir()
	must(t, os.Mkdir(filepath.Join(home, ".aws"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".aws", "credentials"), []byte(credentials), 0o600))
	must(t, os.WriteFile(filepath.Join(home, ".aws", "config"), []byte(config), 0o600))
	return "HOME=" + home
}

func TestProfileSettings(t *testing.T) {
	const (
		keys     = "[default]\n" + testKeys + "[work]\n" + testKeys
		settings = "region = r\nendpoint_url = http://p.test\n"
		services = "[services s]\nsqs =\n  endpoint_url = http://sqs.test\ns3 =\n  endpoint_url = http://s.test\n"
	)
	for _, tt := range []struct{ name, variables, credentials, config, want string }{
		{"default", "", keys, "[default]\n" + settings, "r http://p.test/b"},
		{"named", "AWS_PROFILE=work", keys, "[default]\nregion = d\n[profile  \"work\"]\n" + settings, "r http://p.test/b"},
		{"without prefix", "AWS_PROFILE=work", keys, "[work]\n" + settings, "r http://p.test/b"},
		{"other profile", "AWS_PROFILE=work", keys, "[default]\n" + settings, "us-east-1 https://b.s3.us-east-1.amazonaws.com"},
		{"credentials file", "", "[default]\n" + testKeys + settings, "[default]\nregion = d\n", "r http://p.test/b"},
		{"keys in config", "", "", "[default]\n" + testKeys + settings, "r http://p.test/b"},
		{"services", "", keys, "[default]\nservices = s\n" + settings + services, "r http://s.test/b"},
		{"nested", "", keys, "[default]\ns3 =\n\tendpoint_url = http://n.test\nregion = r\n", "r http://n.test/b"},
		{"variables win", "AWS_DEFAULT_REGION=v AWS_ENDPOINT_URL=http://v.test", keys, "[default]\nservices = s\n" + settings + services, "v http://v.test/b"},
		{"keys in variables", testID + " " + testSecret, keys, "[default]\n" + settings, "us-east-1 https://b.s3.us-east-1.amazonaws.com"},
		{"Windows", "", keys, "\ufeff[default] ; mine\r\n  Region: r # near\r\n  ;region = old\r\n  endpoint_url=http://p.test\r\n", "r http://p.test/b"},
	} {
		config, err := loadFrom(append(strings.Fields(tt.variables), writeHome(t, tt.credentials, tt.config))...)
		if got := config.region + " " + config.locateBucket("b"); err != nil || got != tt.want {
			t.Errorf("%s: got %s, want %s: %v", tt.name, got, tt.want, err)
		}
	}
}

func TestInvalidProfile(t *testing.T) {
	for settings, want := range map[string]string{
		"sso_session = acme":                   "does not support its sso_session",
		"role_arn = arn:aws:iam::1:role/a":     "does not support its role_arn",
		"credential_process = vault hunter2":   "does not support its credential_process",
		testKeys + "services = absent":         "needs the section [services absent]",
		testKeys + "endpoint_url = s3.test":    "endpoint_url of the profile [default] must have the form",
		testKeys + "ca_bundle = config.go":     "set ca_bundle of the profile [default] to a PEM file",
		testKeys + "r\x00e\x00g\x00i\x00o\x00": "not UTF-8",
	} {
		_, err := loadFrom(writeHome(t, "", "[default]\n"+settings))
		expectError(t, err, want)
	}
}

func TestReadEndpointHost(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(path, []byte("[default]\nendpoint_url = http://p.test:9000/base\n"), 0o600))

	for _, tt := range []struct {
		env  map[string]string
		want string
	}{
		{nil, ""},
		{map[string]string{"AWS_CONFIG_FILE": path}, "p.test:9000"},
		{map[string]string{"AWS_CONFIG_FILE": path, "AWS_ENDPOINT_URL": "https://v.test"}, "v.test"},
		{map[string]string{"AWS_ENDPOINT_URL": "v.test"}, ""},
	} {
		if got := ReadEndpointHost(func(name string) string { return tt.env[name] }); got != tt.want {
			t.Errorf("%v: got %q, want %q", tt.env, got, tt.want)
		}
	}
}
