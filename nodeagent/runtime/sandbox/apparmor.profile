# Lets Writ create user namespaces where AppArmor restricts them (Ubuntu 24.04
# and later). The profile does not confine the program in any other way.
abi <abi/4.0>,
include <tunables/global>

profile writ "EXECUTABLE" flags=(unconfined) {
  userns,

  include if exists <local/writ>
}
