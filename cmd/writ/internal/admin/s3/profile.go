package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
)

// profile is a profile of the AWS CLI. The zero value has no settings.
type profile struct {
	name string
	// The paths are empty if there is no home directory.
	credentialsPath, configPath string
	// sections are the profile's parts in both files. The first part with a setting wins.
	sections []section
	// services is nil unless the profile names a services section that exists.
	services section
}

// loadProfile reads the profile that has the keys. It reads no file if variables have the keys.
func loadProfile(getenv func(string) string) (profile, error) {
	if getenv("AWS_ACCESS_KEY_ID") != "" || getenv("AWS_SECRET_ACCESS_KEY") != "" {
		return profile{}, nil
	}

	p := profile{
		name:            cmp.Or(getenv("AWS_PROFILE"), "default"),
		credentialsPath: cmp.Or(getenv("AWS_SHARED_CREDENTIALS_FILE"), locateInHome(getenv, "credentials")),
		configPath:      cmp.Or(getenv("AWS_CONFIG_FILE"), locateInHome(getenv, "config")),
	}
	credentialsFile, err := readSections(p.credentialsPath)
	if err != nil {
		return p, err
	}
	configFile, err := readSections(p.configPath)
	if err != nil {
		return p, err
	}

	// The AWS CLI ignores [NAME] in the config file unless NAME is "default". To ignore
	// that section's endpoint here would send the keys to Amazon.
	p.sections = []section{credentialsFile[p.name], configFile["profile "+p.name], configFile[p.name]}
	p.services = configFile["services "+p.get("services")]
	return p, nil
}

func locateInHome(getenv func(string) string, name string) string {
	home := cmp.Or(getenv("HOME"), getenv("USERPROFILE"))
	if home == "" {
		return ""
	}
	return filepath.Join(home, ".aws", name)
}

// readSections takes a missing file for an empty file.
func readSections(path string) (map[string]section, error) {
	if path == "" {
		return nil, nil
	}

	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the S3 profile: %w", err)
	}

	sections, err := parseSections(string(text))
	if err != nil {
		return nil, fmt.Errorf("read the S3 profile: %s: %w", path, err)
	}
	return sections, nil
}

func (p profile) get(name string) string {
	for _, s := range p.sections {
		if s[name] != "" {
			return s[name]
		}
	}
	return ""
}

// setting is a value, with the name that an error calls it by.
type setting struct{ value, origin string }

// choose returns the first variable that is set, or else the profile's value of a setting.
func (p profile) choose(getenv func(string) string, name string, variables ...string) setting {
	for _, variable := range variables {
		if value := getenv(variable); value != "" {
			return setting{value, variable}
		}
	}
	return setting{p.get(name), fmt.Sprintf("%s of the profile [%s]", name, p.name)}
}

// chooseEndpoint follows the order of the AWS CLI. Its value is empty for Amazon.
func (p profile) chooseEndpoint(getenv func(string) string) (setting, error) {
	endpoint := p.choose(getenv, "endpoint_url", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
	if getenv("AWS_ENDPOINT_URL_S3") != "" || getenv("AWS_ENDPOINT_URL") != "" {
		return endpoint, nil
	}

	if name := p.get("services"); name != "" && p.services == nil {
		return endpoint, fmt.Errorf("the profile [%s] needs the section [services %s]; add it to %s", p.name, name, cmp.Or(p.configPath, "AWS_CONFIG_FILE"))
	}

	// A plugin of the AWS CLI reads an endpoint that is nested in the profile itself.
	endpoint.value = cmp.Or(p.services["s3.endpoint_url"], endpoint.value, p.get("s3.endpoint_url"), p.get("s3api.endpoint_url"))
	return endpoint, nil
}

// findCredentials takes all keys from one section, so that it never mixes two logins.
func (p profile) findCredentials() (credentials.Credentials, error) {
	for _, s := range p.sections {
		found := credentials.Credentials{
			AccessKeyID:     s["aws_access_key_id"],
			SecretAccessKey: s["aws_secret_access_key"],
			SessionToken:    s["aws_session_token"],
		}
		if found.AccessKeyID != "" && found.SecretAccessKey != "" {
			return found, nil
		}
	}
	return credentials.Credentials{}, p.explainMissingKeys()
}

func (p profile) explainMissingKeys() error {
	unsupported := []string{"sso_session", "sso_start_url", "role_arn", "credential_process"}
	if i := slices.IndexFunc(unsupported, func(name string) bool { return p.get(name) != "" }); i >= 0 {
		return fmt.Errorf("the profile [%s] has no keys, and writ does not support its %s; choose a profile with keys, "+
			"or set the variables that 'aws configure export-credentials --format env' prints, and AWS_REGION", p.name, unsupported[i])
	}

	const remedy = "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	path := cmp.Or(p.credentialsPath, p.configPath)
	if path == "" {
		return errors.New(remedy + ", or AWS_SHARED_CREDENTIALS_FILE")
	}
	return fmt.Errorf("%s, or add both to the profile [%s] of %s", remedy, p.name, path)
}
