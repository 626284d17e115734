package s3

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func loadFrom(variables ...string) (Config, error) {
	env := map[string]string{}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		env[name] = value
	}
	return LoadConfig(func(name string) string { return env[name] })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const testID, testSecret = "AWS_ACCESS_KEY_ID=tester", "AWS_SECRET_ACCESS_KEY=hunter2"

func TestLocateBucket(t *testing.T) {
	for _, tt := range []struct{ variables, bucket, want string }{
		{"", "b", "https://b.s3.us-east-1.amazonaws.com"},
		{"AWS_REGION=eu-west-1 AWS_DEFAULT_REGION=other", "a.b", "https://s3.eu-west-1.amazonaws.com/a.b"},
		{"AWS_DEFAULT_REGION=cn-north-1", "b", "https://b.s3.cn-north-1.amazonaws.com.cn"},
		{"AWS_ENDPOINT_URL=http://all.test:9000/", "b", "http://all.test:9000/b"},
		{"AWS_ENDPOINT_URL=http://all.test AWS_ENDPOINT_URL_S3=https://s3.test/base", "b", "https://s3.test/base/b"},
	} {
		config, err := loadFrom(append(strings.Fields(tt.variables), testID, testSecret)...)
		must(t, err)
		if got := config.locateBucket(tt.bucket); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.variables, got, tt.want)
		}
	}
}

func TestCredentialsFile(t *testing.T) {
	home := t.TempDir()
	must(t, os.Mkdir(filepath.Join(home, ".aws"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".aws", "credentials"), []byte("[default]\r\naws_access_key_id = a\r\naws_secret_access_key=b\r\n"+
		"# aws_secret_access_key = old\n[ work ] ; comment\naws_access_key_id = c\naws_secret_access_key = d\naws_session_token = e==\n"), 0o600))

	for variables, want := range map[string]string{"": "a b ", "AWS_PROFILE=work": "c d e==", testID + " " + testSecret: "tester hunter2 "} {
		config, err := loadFrom(append(strings.Fields(variables), "HOME="+home)...)
		must(t, err)
		login := config.credentials
		if got := login.AccessKeyID + " " + login.SecretAccessKey + " " + login.SessionToken; got != want {
			t.Errorf("%s: got %q, want %q", variables, got, want)
		}
	}
}

func TestInvalidConfig(t *testing.T) {
	for variables, want := range map[string]string{
		"":                              "no S3 credentials",
		"HOME=absent AWS_PROFILE=work":  "profile [work]",
		"AWS_CONFIG_FILE=absent":        "profile [default] of absent",
		testSecret:                      "set both",
		"AWS_ENDPOINT_URL=s3.test:9000": "https://HOST",
		"AWS_REGION=a.test/":            "not a region",
		"AWS_MAX_ATTEMPTS=0":            "at least 1",
		"AWS_CA_BUNDLE=config.go":       "has no certificate",
		"AWS_ENDPOINT_URL=https://me:hunter2@s3.test": "without credentials",
	} {
		_, err := loadFrom(strings.Fields(variables)...)
		expectError(t, err, want)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want an error with %q and no secret", err, want)
	}
}
