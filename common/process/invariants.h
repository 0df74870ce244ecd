// Lets the programs of development builds, which the tests run, check their machines' invariants as the simulators do.
#pragma once

#include "common/base/assert.h"
#include "common/base/result.h"
#include "common/base/version.h"

namespace holdfast::process {

// Aborts if this is a development build and `machine.check_invariants()` fails. Other builds only test a flag.
template <class Machine>
void assert_invariants(const Machine& machine) {
  static const bool enabled = is_development_build();
  if (!enabled) return;
  if (const Result<> checked = machine.check_invariants(); !checked)
    assertion_failed(checked.error().text.c_str(), __FILE__, __LINE__);
}

}  // namespace holdfast::process
