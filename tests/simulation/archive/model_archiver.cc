#include "tests/simulation/archive/model_archiver.h"

#include "common/base/first_error.h"

namespace holdfast::simulation::archiving {

ModelArchiver::ModelArchiver(Simulation& world, const ModelGroup& group, FileSystem& disk)
    : world_(world),
      group_(group),
      spool_(disk, "spool", [this](const node::SpooledFile& file) { waiting_.push_back(file); }),
      recorder_(spool_, {.idle = 30, .segment_bytes = 1500, .held_bytes = 100, .base_age = 70}),
      opened_(spool_.open().has_value()) {}

void ModelArchiver::step(archive::Second now) {
  if (!opened_) return;
  if (world_.chance(0.5)) chooser_.set_primary(ModelGroup::address(group_.primary()));
  for (size_t node = 0; node < group_.nodes().size(); ++node) {
    if (!group_.nodes()[node].up) {
      chooser_.forget(ModelGroup::address(node));
    } else if (world_.chance(0.7)) {
      chooser_.report(ModelGroup::address(node), group_.report(node), world_.now());
      recorder_.observe({group_.nodes()[node].id, group_.nodes()[node].offset()}, now);
    }
  }
  if (link_) {
    const Result<> received = receive(now);
    if (received) return;
    world_.note("the link ends: {}", received.error().text);
    link_.reset();
    (void)recorder_.disconnect(now);
  }
  if (recorder_.rests(now)) return;
  if (const auto choice = chooser_.choose(recorder_.position(now), world_.now())) follow(*choice, now);
}

void ModelArchiver::follow(const node::SourceChooser::Choice& choice, archive::Second now) {
  const ModelNode& node = group_.nodes()[choice.node.port];
  if (!node.up) return;
  const bool partial = choice.resume && node.continues(*choice.resume);
  const HistoryPosition at{node.id, partial ? choice.resume->offset : node.offset()};
  world_.note("follows {} from {}:{}, partial: {}", choice.node.port, at.id.view().substr(0, 6), at.offset, partial);
  if (partial) {
    recorder_.resume(at, now);
  } else {
    const archive::PeriodName period{"shop", now, kOwner, fmt::format("{:08x}", world_.random().below(UINT32_MAX))};
    const auto begun =
        first_error(spool_.add_to_base(node.stream), [&] { return recorder_.begin_period(period, at, now); });
    chooser_.full_sync_ended(begun.has_value(), world_.now());
    if (!begun) return spool_.discard_base();
  }
  link_ = {choice.node.port, node.connections, at.offset};
}

Result<> ModelArchiver::receive(archive::Second now) {
  const ModelNode& node = group_.nodes()[link_->node];
  if (node.connections != link_->connection) return fail("the node has closed it");
  auto bytes = std::string_view(node.stream).substr(static_cast<size_t>(link_->offset));
  if (world_.chance(slow_ ? 0.02 : 0.005)) slow_ = !slow_;
  if (slow_) bytes = bytes.substr(0, 10);
  if (world_.chance(0.4)) bytes = bytes.substr(0, world_.random().below(bytes.size() + 1));
  link_->offset += std::ssize(bytes);
  if (auto fed = bytes.empty() ? recorder_.tick(now) : recorder_.feed(bytes, now); !fed) return fed;
  if (recorder_.wants_base(now) && world_.chance(0.2)) {
    world_.note("fetches a base at {}", node.offset());
    (void)first_error(spool_.add_to_base(node.stream),
                      [&] { return recorder_.add_base({node.id, node.offset()}, now); });
    spool_.discard_base();
  }
  if (chooser_.should_leave(ModelGroup::address(link_->node), recorder_.position(now).value(), world_.now())) {
    return fail("another node is better");
  }
  return {};
}

}  // namespace holdfast::simulation::archiving
