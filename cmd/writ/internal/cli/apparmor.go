package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

func (a *app) appArmorCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "apparmor",
		Short: "Print the AppArmor profile for rootless use on Ubuntu",
		Long: `Print a profile that lets this executable create user namespaces, which Ubuntu 24.04
and later restrict. Install it again if you move the executable.`,
		Example: "  " + sandbox.AppArmorInstallCommand,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			executable, err := os.Executable()
			if err != nil {
				return err
			}
			profile, err := sandbox.AppArmorProfile(executable)
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(a.out, profile)
			return err
		},
	}
}
