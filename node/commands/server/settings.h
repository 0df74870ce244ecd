// What the commands that change replicated users and options have in common.
#pragma once

#include "node/engine/call.h"
#include "node/engine/settings_control.h"

namespace holdfast::node {

// Returns the subjects of this command that a primary records.
SettingsControl::Subjects recorded_subjects(const Call& call);
// Fails if the command has waited on a primary, which has become a replica since.
Result<> check_still_primary(Call& call);

}  // namespace holdfast::node
