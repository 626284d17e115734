package units

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
)

// CacheExplanations returns evaluators that keep the answers of [frontend.Explain] in a session
// for as long as the program's files stay the same. The session may be nil.
func CacheExplanations(s *cache.Session, evaluators map[render.Language]lang.Evaluator) map[render.Language]lang.Evaluator {
	if s == nil {
		return evaluators
	}

	cached := map[render.Language]lang.Evaluator{}
	for language, e := range evaluators {
		cached[language] = cachedExplainer{session: s, language: language, evaluator: e}
	}
	return cached
}

type cachedExplainer struct {
	session   *cache.Session
	language  render.Language
	evaluator lang.Evaluator
}

// explanationQuestion has all that explanations depend on, apart from files.
type explanationQuestion struct {
	Language       render.Language
	Entry          string
	Inputs, Offers map[string]string
	Settings       lang.Settings
	Explain        []string
}

func (e cachedExplainer) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if !p.OnlyExplained || len(p.Overlay) > 0 {
		return e.evaluator.Eval(ctx, p)
	}

	question, err := json.Marshal(explanationQuestion{e.language, p.Entry, p.Inputs, p.Offers, p.Settings, p.Explain})
	if err != nil {
		return nil, err
	}

	if answer, reads, ok := e.session.Recall(string(question)); ok {
		result := &lang.Result{Reads: reads}
		if gob.NewDecoder(bytes.NewReader(answer)).Decode(&result.Explained) == nil {
			return result, nil
		}
	}

	result, err := e.evaluator.Eval(ctx, p)
	if err != nil {
		return result, err
	}

	var answer bytes.Buffer
	if err := gob.NewEncoder(&answer).Encode(result.Explained); err != nil {
		return nil, err
	}
	e.session.Remember(string(question), result.Reads, answer.Bytes())
	return result, nil
}
