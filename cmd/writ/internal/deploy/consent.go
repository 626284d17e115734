package deploy

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/internal/shellword"
)

// DevelopmentWaiver lets writ up apply without asking. It covers all but the deletion of data.
var DevelopmentWaiver = apply.Waiver{
	By: "writ up", Kinds: []apply.RiskKind{apply.RiskLeftData, apply.RiskInterruption, apply.RiskCutOff, apply.RiskMassDeletion},
}

// Confirm prints the plan, and returns an error unless the options and the user allow it.
func (c *Change) Confirm(o Options) error {
	c.printPlan(o)
	if err := c.obtainConsent(o); err != nil {
		return err
	}

	if (c.Plan.Asks() || c.pushesImages()) && !o.Yes {
		return c.ui.Confirm("apply this plan to " + c.name + "?")
	}
	return nil
}

// obtainConsent asks for each risk that the options do not accept. With --yes, or without a
// terminal, it refuses them.
func (c *Change) obtainConsent(o Options) error {
	risks := c.Plan.ListOpenRisks(slices.Concat(o.Accept, c.answered))
	if o.Yes || !c.ui.CanAsk() {
		return apply.RefuseRisks(risks, c.formatCommand())
	}

	for _, name := range apply.NameRisks(risks) {
		if err := c.ui.Confirm("accept the risk " + name + "?"); err != nil {
			return err
		}
		c.answered = append(c.answered, name)
	}
	return nil
}

// formatCommand returns the running command for the user to repeat, without the values of secret
// inputs. It returns "" if further flags cannot follow it.
func (c *Change) formatCommand() string {
	if len(c.ui.Arguments) == 0 || slices.Contains(c.ui.Arguments, "--") {
		return ""
	}

	words := []string{"writ"}
	for _, argument := range c.ui.Arguments {
		words = append(words, shellword.Quote(c.hideSecretInput(argument)))
	}
	return strings.Join(words, " ")
}

func (c *Change) hideSecretInput(argument string) string {
	if c.bundle == nil {
		return argument
	}

	for _, name := range c.bundle.SecretInputs {
		if flag, _, isInput := strings.Cut(argument, name+"="); isInput {
			return flag + name + "=..."
		}
	}
	return argument
}
