#include "common/process/urgency.h"

#include <sched.h>

#include "common/base/optional_calls.h"

namespace holdfast::process {

void Urgency::set(bool urgent) {
  if (urgent == urgent_ || !allowed_ || !may_call(OptionalCall::sched_setscheduler)) return;
  const sched_param priority{.sched_priority = urgent ? ::sched_get_priority_min(SCHED_FIFO) : 0};
  allowed_ = ::sched_setscheduler(0, urgent ? SCHED_FIFO : SCHED_OTHER, &priority) == 0;
  if (allowed_) urgent_ = urgent;
}

}  // namespace holdfast::process
