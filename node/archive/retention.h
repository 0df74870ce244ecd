// Decides which of an archive's files have expired. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/archive/catalog.h"

namespace holdfast::node {

// Returns the paths of the files that no second from `oldest_kept` on needs, in the periods of these owners. The newest
// second that they can restore always stays, however old it is. Deleting any part of the result is safe.
std::vector<std::string> expired_files(const archive::Catalog& catalog, const std::set<std::string>& owners,
                                       archive::Second oldest_kept);

}  // namespace holdfast::node
