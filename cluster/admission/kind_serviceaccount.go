package admission

import (
	"github.com/writ-dev/writ/cluster/api"
)

var serviceAccountStrategy = strategy{kind: api.ServiceAccount, supported: allFields}
