// Where the engine finds the parts of active-active replication. Each part enters itself here.
#pragma once

namespace holdfast::node {

class SiteControl;
class SiteData;
class SiteReplay;
class SiteWrites;

struct SiteParts {
  // A node without sites checks only these two flags.
  bool configured = false;  // site-name is set.
  bool has_state = false;   // The dataset has a site state.

  // These are null only in unit tests.
  SiteData* data = nullptr;
  SiteWrites* writes = nullptr;
  SiteReplay* replay = nullptr;
  SiteControl* control = nullptr;
};

}  // namespace holdfast::node
