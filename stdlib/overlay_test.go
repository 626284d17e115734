package stdlib_test

import (
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/stdlib"
)

func TestFSHasGeneratedFiles(t *testing.T) {
	must(t, fstest.TestFS(stdlib.FS(), "cue/blueprint/blueprint.cue", "cue/blueprint/classes.cue", "jsonnet/writ/classes.libsonnet"))
}
