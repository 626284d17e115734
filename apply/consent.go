package apply

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Waiver accepts all risks of some kinds, for a release that is disposable.
type Waiver struct {
	// By becomes [Risk.AcceptedBy].
	By    string
	Kinds []RiskKind
}

// ListOpenRisks returns the risks that still need consent if the given names are accepted.
func (p *Plan) ListOpenRisks(accepted []string) []Risk {
	return slices.DeleteFunc(p.ListRisks(), func(r Risk) bool { return r.AcceptedBy != "" || slices.Contains(accepted, r.Name) })
}

// NameRisks returns the distinct names of some risks, in their order, for [CommitOptions.Accept].
func NameRisks(risks []Risk) (names []string) {
	for _, r := range risks {
		if !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// FormatAcceptFlags returns the flags that accept some risks.
func FormatAcceptFlags(risks []Risk) string {
	var flags []string
	for _, name := range NameRisks(risks) {
		flags = append(flags, "--accept "+shellword.Quote(name))
	}
	return strings.Join(flags, " ")
}

// riskCodes has the error code of each kind of risk.
var riskCodes = map[RiskKind]string{
	RiskDataLoss: "DELETES", RiskLeftData: "DELETES", RiskMassDeletion: "DELETES", RiskInterruption: "UNAVAILABLE", RiskCutOff: "CUTOFF",
}

// maxRefusedRisks is how many risks an error describes. The plan lists all, and the hint names all.
const maxRefusedRisks = 10

// RefuseRisks returns the [diag.List] that asks for consent to some risks, or nil if there are
// none. command is the command line to repeat, and may be empty.
func RefuseRisks(risks []Risk, command string) error {
	if len(risks) == 0 {
		return nil
	}

	var errs diag.List
	for _, r := range risks[:min(len(risks), maxRefusedRisks)] {
		d := diag.Diagnostic{Code: riskCodes[r.Kind], Message: "the plan " + r.Describe() + "; nothing was applied without consent"}
		for _, detail := range r.Details {
			d.Notes = append(d.Notes, diag.Note{Text: detail})
		}
		errs = append(errs, d)
	}

	hint := "if that is intended, pass "
	if command != "" {
		hint = "if that is intended, run: " + command + " "
	}
	errs[len(errs)-1].Hint = hint + FormatAcceptFlags(risks)
	return errs
}

// checkConsent refuses the risks that the options do not accept.
func (p *Plan) checkConsent(o CommitOptions) error {
	return RefuseRisks(p.ListOpenRisks(o.Accept), o.Command)
}

// findUnprotected returns the release's next settings. Only a project changes them.
func (p *planner) findUnprotected() render.Unprotected {
	if p.options.Forget || p.options.restores() {
		return record.ReadUnprotected(p.release.Object)
	}
	return p.given.Unprotected
}

// protect turns on the protections of a plan, except those that are off in the settings and
// in the release, which may be zero. So the apply that turns one off is still protected.
func (p *Plan) protect(settings render.Unprotected, release object.Object) {
	recorded := settings
	if !release.IsZero() {
		recorded = record.ReadUnprotected(release)
	}

	p.ProtectsData = p.ProtectsData || !settings.Data || !recorded.Data
	p.ProtectsAvailability = p.ProtectsAvailability || !settings.Availability || !recorded.Availability
}

// recordRisks fills the fields that repeat the risks for readers of the plan's JSON.
func (p *Plan) recordRisks() {
	p.Risks = p.ListRisks()
	for i, o := range p.Objects {
		if losses := p.listLosses(o); len(losses) > 0 {
			p.Objects[i].DataLoss = losses[0].Text
		}
	}
}

func (p *Plan) printRisks(out *printer) {
	risks := p.ListRisks()
	if len(risks) > 0 {
		out.line(red, "risks:")
	}

	for _, r := range risks {
		mark := "!"
		if r.Kind == RiskDataLoss {
			mark = "! DATA LOSS:"
		}

		out.line(red, "  %s %s", mark, r.Text)
		for _, detail := range r.Details {
			out.line("", "      %s", detail)
		}

		if r.AcceptedBy != "" {
			out.line("", "      accepted by %s", r.AcceptedBy)
		} else {
			out.line("", "      needs consent: %s", FormatAcceptFlags([]Risk{r}))
		}
	}
}
