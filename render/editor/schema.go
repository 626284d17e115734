package editor

import (
	"encoding/json"
	"sync"

	"github.com/writ-dev/writ/render"
)

// ProjectSchema returns the JSON Schema of writ.yaml.
var ProjectSchema = sync.OnceValue(func() json.RawMessage {
	text, _ := json.MarshalIndent(render.BuildProjectSchema(), "", "  ") // it has only JSON values
	return append(text, '\n')
})
