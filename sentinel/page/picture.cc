#include "sentinel/page/picture.h"

#include <algorithm>
#include <optional>

#include "common/page/node_words.h"
#include "common/page/words.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

// In units of the drawing, which fits a phone one to one.
constexpr int kWidth = 380, kBoxWidth = 136, kBoxHeight = 42, kRow = 60, kMargin = 26;
constexpr int kLeft = kMargin, kRight = kWidth - kMargin - kBoxWidth;
constexpr size_t kNameRoom = 20;  // characters in a box

struct Box {
  const InstanceFacts* instance;  // null: this sentinel
  int y;                          // its middle
};

struct Layout {
  std::vector<Box> sentinels, nodes;
  int height = 0;
};

Layout layout_of(const MonitoredPrimaryFacts& group) {
  Layout layout;
  layout.sentinels.push_back({nullptr, 0});
  for (const InstanceFacts& instance : group.instances) {
    if (instance.address.port == 0) continue;  // A joined group has no primary yet.
    (instance.kind == InstanceFacts::Kind::sentinel ? layout.sentinels : layout.nodes).push_back({&instance, 0});
  }
  std::ranges::sort(layout.sentinels.begin() + 1, layout.sentinels.end(), {},
                    [](const Box& box) { return box.instance->address; });
  const size_t rows = std::max(layout.sentinels.size(), layout.nodes.size());
  layout.height = static_cast<int>(rows) * kRow;
  for (auto* column : {&layout.sentinels, &layout.nodes}) {
    const int pitch = layout.height / static_cast<int>(std::max<size_t>(column->size(), 1));
    int y = pitch / 2;
    for (Box& box : *column) {
      box.y = y;
      y += pitch;
    }
  }
  return layout;
}

// Long addresses keep their end, which tells them apart.
std::string short_name(const std::string& name) {
  return name.size() <= kNameRoom ? name : "…" + name.substr(name.size() - kNameRoom + 1);
}

bool is_well(const InstanceFacts& instance) {
  return instance.up && (instance.troubles.busy || (instance.connected && instance.answers));
}

std::string state_of(const InstanceFacts& instance) {
  const metrics::NodeCondition* node = instance.condition.get();
  if (!is_well(instance) && !instance.refusal.empty()) return std::string(refusal_phrase(instance.refusal).state);
  if (!instance.up) return "down";
  if (const std::string_view state = instance.troubles.state(); !state.empty()) {
    return fmt::format("{}, {}", instance.kind == InstanceFacts::Kind::primary ? "primary" : "replica", state);
  }
  if (!instance.answers) return "not responding";
  if (!instance.connected) return "not connected";
  if (instance.kind == InstanceFacts::Kind::sentinel) return "sentinel";
  if (node != nullptr && node->loading) return "loading its data";
  if (!instance.membership.empty()) return std::string(membership_phrase(instance.membership));
  if (instance.kind == InstanceFacts::Kind::primary) return "primary";
  if (node == nullptr) return "replica";
  if (node->syncing) return "full sync";
  if (!node->link_up) return "link down";
  return "replica, " + page::lag_words(instance.lag_bytes.value_or(0));
}

std::string name_of_sentinel(const InstanceFacts& sentinel, const GroupStatus& status) {
  const std::string name = status.name_at(sentinel.address);
  return name == address_text(sentinel.address) ? name : "The sentinel of " + name;
}

Html box_of(const Box& box, int x, const GroupStatus& status) {
  const bool sentinel = box.instance == nullptr || box.instance->kind == InstanceFacts::Kind::sentinel;
  const bool primary = !sentinel && box.instance->kind == InstanceFacts::Kind::primary;
  const bool well = box.instance == nullptr || is_well(*box.instance);
  const bool slow = box.instance != nullptr && !box.instance->troubles.state().empty();
  const int top = box.y - kBoxHeight / 2, middle = x + kBoxWidth / 2;
  Html drawn = html("<g class=\"box {}{}{}\">",
                    primary    ? "primary"
                    : sentinel ? "watcher"
                               : "replica",
                    well ? "" : " gone", slow ? " slow" : "");
  if (box.instance != nullptr) drawn.add("<title>{}</title>", address_text(box.instance->address));
  drawn.add("<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" rx=\"{}\"/>", x, top, kBoxWidth, kBoxHeight,
            sentinel ? kBoxHeight / 2 : 5);
  drawn.add("<text x=\"{}\" y=\"{}\" class=\"name\">{}</text>", middle, box.y - 3,
            box.instance == nullptr ? "this sentinel" : short_name(status.name_at(box.instance->address)));
  drawn.add("<text x=\"{}\" y=\"{}\">{}</text></g>", middle, box.y + 12,
            box.instance == nullptr ? "watches" : state_of(*box.instance));
  return drawn;
}

// Whether that sentinel reaches this node; nothing: that cannot be told.
std::optional<bool> reaches(const InstanceFacts* sentinel, const InstanceFacts& node) {
  if (sentinel == nullptr) return is_well(node);
  const auto sight = std::ranges::find(sentinel->sees, node.address, &InstanceFacts::Sight::node);
  return sight == sentinel->sees.end() ? std::nullopt : sight->reaches;
}

// From one sentinel's box to another's, around the left of the column.
Html talk(int from, int to, int lane) {
  return html("<path class=\"link talk\" d=\"M{} {}H{}V{}h{}\" marker-end=\"url(#tip)\"/>", kLeft, from, lane, to,
              kLeft - lane - 1);
}

// The link of a replica to the primary, around the right of the column.
Html replication(int primary, int replica) {
  const int x = kRight + kBoxWidth;
  return html("<path class=\"link data\" d=\"M{} {}h14V{}h-12\" marker-end=\"url(#end)\"/>", x, primary, replica);
}

bool follows(const InstanceFacts& replica, const InstanceFacts& primary) {
  return is_well(replica) && is_well(primary) && (replica.condition == nullptr || replica.condition->link_up);
}

}  // namespace

Html group_picture(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  const Layout layout = layout_of(group);
  Html drawn = html(
      "<svg class=\"picture\" viewBox=\"0 0 {} {}\" role=\"img\" aria-label=\"{} and {}\"><defs>"
      "<marker id=\"tip\" viewBox=\"0 0 6 6\" refX=\"6\" refY=\"3\" markerWidth=\"7\" markerHeight=\"7\" "
      "markerUnits=\"userSpaceOnUse\" orient=\"auto\"><path d=\"M0 0L6 3L0 6z\"/></marker>"
      "<marker id=\"end\" viewBox=\"0 0 6 6\" refX=\"6\" refY=\"3\" markerWidth=\"9\" markerHeight=\"9\" "
      "markerUnits=\"userSpaceOnUse\" orient=\"auto\"><path class=\"data\" d=\"M0 0L6 3L0 6z\"/></marker></defs>",
      kWidth, layout.height, page::count_words(layout.sentinels.size(), "sentinel"),
      page::count_words(layout.nodes.size(), "node"));
  const int this_one = layout.sentinels.front().y;
  for (const Box& sentinel : layout.sentinels) {
    for (const Box& node : layout.nodes) {
      if (reaches(sentinel.instance, *node.instance) != true) continue;
      drawn.add("<line class=\"link\" x1=\"{}\" y1=\"{}\" x2=\"{}\" y2=\"{}\"/>", kLeft + kBoxWidth, sentinel.y, kRight,
                node.y);
    }
    if (sentinel.instance == nullptr) continue;
    if (is_well(*sentinel.instance)) drawn.add(talk(this_one - 7, sentinel.y - 7, 14));
    if (sentinel.instance->sees_this == true) drawn.add(talk(sentinel.y + 7, this_one + 7, 5));
  }
  for (const Box& node : layout.nodes) {
    if (node.instance->kind == InstanceFacts::Kind::replica && status.primary &&
        follows(*node.instance, group.instances.front())) {
      drawn.add(replication(layout.nodes.front().y, node.y));
    }
  }
  for (const Box& box : layout.sentinels) drawn.add(box_of(box, kLeft, status));
  for (const Box& box : layout.nodes) drawn.add(box_of(box, kRight, status));
  return drawn.add("</svg>");
}

Html missing_lines(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  const Layout layout = layout_of(group);
  Html list;
  const auto name_of = [&](const Box& sentinel) {
    return sentinel.instance == nullptr ? "This sentinel" : name_of_sentinel(*sentinel.instance, status);
  };
  for (const Box& node : layout.nodes) {
    const auto sees = [&](const Box& sentinel) { return reaches(sentinel.instance, *node.instance); };
    const std::string address = status.name_at(node.instance->address);
    if (std::ranges::all_of(layout.sentinels, [&](const Box& each) { return sees(each) == false; })) {
      list.add("<li>No sentinel can reach {}.</li>", address);
      continue;
    }
    const bool reached = std::ranges::any_of(layout.sentinels, [&](const Box& each) { return sees(each) == true; });
    if (!reached && !node.instance->up) {
      list.add("<li>{} is down.</li>", address);
      continue;
    }
    for (const Box& sentinel : layout.sentinels) {
      if (sees(sentinel) == false) list.add("<li>{} cannot reach {}.</li>", name_of(sentinel), address);
    }
  }
  for (const Box& sentinel : layout.sentinels) {
    if (sentinel.instance == nullptr) continue;
    const bool silent = !is_well(*sentinel.instance) && sentinel.instance->refusal.empty();
    if (silent) list.add("<li>{} does not respond to this sentinel.</li>", name_of(sentinel));
    if (sentinel.instance->sees_this == false) list.add("<li>{} cannot reach this sentinel.</li>", name_of(sentinel));
  }
  return list;
}

}  // namespace holdfast::sentinel
