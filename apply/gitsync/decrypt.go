package gitsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// decryptRendering decrypts SOPS-encrypted Secrets with the Source's own keys. It never
// uses the controller's, which would let any Source read another tenant's files.
func (p *pass) decryptRendering(ctx context.Context) error {
	if p.rendering.CheckDecrypted() == nil {
		return nil
	}
	namespace, decryption := p.source.Namespace, p.source.Spec.Decryption
	switch {
	case p.rendering.DecryptSecrets == nil:
		return errors.New("the project has SOPS-encrypted Secrets, which this controller cannot decrypt")
	case decryption == nil:
		return fmt.Errorf("the project has SOPS-encrypted Secrets, and the Source has no key: run 'kubectl -n %s create secret generic sops-age --from-file=age.agekey=KEYFILE' and set .spec.decryption.secretRef.name to sops-age", namespace)
	}
	s, err := secretOf(ctx, p.client, namespace, decryption.SecretRef.Name)
	if err != nil {
		return fmt.Errorf(".spec.decryption.secretRef: %w", err)
	}
	keys := listAgeKeys(s)
	if len(keys) == 0 {
		return fmt.Errorf(".spec.decryption.secretRef: the Secret %s/%s has no age private key: store the output of age-keygen under a key that ends in .agekey", namespace, s.Name)
	}
	decrypted := *p.rendering
	if decrypted.Bundle, err = p.rendering.DecryptSecrets(ctx, keys); err == nil {
		p.rendering = &decrypted
	}
	return err
}

// listAgeKeys skips plugin identities, for which sops would run other programs.
func listAgeKeys(s *corev1.Secret) (keys []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Data)) {
		for line := range strings.Lines(string(s.Data[name])) {
			if strings.HasSuffix(name, ".agekey") && strings.HasPrefix(line, "AGE-SECRET-KEY-") {
				keys = append(keys, strings.TrimSpace(line))
			}
		}
	}
	return keys
}
