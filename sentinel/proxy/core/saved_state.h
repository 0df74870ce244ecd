// The fields of the types from common/ that a new process takes over. Pure.
#pragma once

#include "common/base/endpoint.h"
#include "common/link/node_status.h"
#include "common/link/running_notice.h"
#include "common/link/wire.h"
#include "sentinel/proxy/core/fields.h"

namespace holdfast::sentinel::proxy {

void describe(Fields& field, Endpoint& endpoint);
void describe(Fields& field, link::Claim& claim);
void describe(Fields& field, link::NodeStatus& status);
void describe(Fields& field, link::RunningNotice& notice);

}  // namespace holdfast::sentinel::proxy
