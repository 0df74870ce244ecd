#include "common/trunk/trunks.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/log/log.h"
#include "common/net/socket.h"

namespace holdfast::trunk {

namespace {

constexpr Millis kTrunkTick{100};
constexpr uint64_t kTicksToTend = Seconds(2) / kTrunkTick, kTicksToWarnAgain = Seconds(1) / kTrunkTick;
// The proxy closes an idle trunk first, so that it never opens a channel while the node is closing the trunk.
constexpr Seconds kIdleAtProxy{30}, kIdleAtNode{120};

}  // namespace

Trunks::Trunks(boost::asio::io_context& io, std::function<void()> request_turn, Accept accept)
    : io_(io),
      request_turn_(std::move(request_turn)),
      accept_(std::move(accept)),
      side_(accept_ ? link::TrunkEnd::Side::node : link::TrunkEnd::Side::proxy),
      timer_(io) {}

std::shared_ptr<Trunk> Trunks::add(std::unique_ptr<net::Transport> transport) {
  buffer_.resize(link::TrunkEnd::kSlice);
  if (all_.empty()) timer_.start(kTrunkTick, [this] { tick(); });
  auto trunk = all_.emplace_back(std::make_shared<Trunk>(*this, std::move(transport)));
  trunk->stream_.start(net::Stream::Delivery::at_once);
  return trunk;
}

size_t Trunks::count() const {
  return static_cast<size_t>(std::ranges::count_if(all_, [](const auto& trunk) { return trunk->is_open(); }));
}

size_t Trunks::count_idle() const {
  return static_cast<size_t>(
      std::ranges::count_if(all_, [](const auto& trunk) { return trunk->is_open() && trunk->is_idle(); }));
}

void Trunks::read_listed() {
  working_.swap(to_read_);
  for (Trunk* trunk : working_) {
    const bool emptied = trunk->receive();
    while (trunk->end_.has_unaccepted()) {
      if (auto channel = trunk->accept_channel()) accept_(std::move(channel));
    }
    trunk->to_read_ = false;
    if (!emptied) trunk->readable();
  }
  working_.clear();
}

void Trunks::flush_listed() {
  working_.swap(to_flush_);
  bool has_closed = false;
  for (Trunk* trunk : working_) {
    trunk->flush();
    has_closed |= !trunk->is_open();
  }
  working_.clear();
  if (has_closed) remove_closed();
}

// A closed trunk lives on for its channels, and must not return to the lists.
void Trunks::remove_closed() {
  const auto is_closed = [](const auto& trunk) { return !trunk->is_open(); };
  std::erase_if(to_read_, is_closed);
  std::erase_if(to_flush_, is_closed);
  for (const auto& trunk : all_) {
    if (is_closed(trunk)) trunk->to_read_ = trunk->to_flush_ = true;
  }
  std::erase_if(all_, is_closed);
}

void Trunks::tick() {
  remove_closed();
  const bool tends = ++ticks_ % kTicksToTend == 0;
  for (const auto& trunk : all_) trunk->tick(tends);
  if (all_.empty()) return warned_at_.reset();
  timer_.start(kTrunkTick, [this] { tick(); });
}

uint32_t Trunks::idle_ticks() const {
  return static_cast<uint32_t>((side_ == link::TrunkEnd::Side::proxy ? kIdleAtProxy : kIdleAtNode) / kTrunkTick);
}

void Trunks::report_violation(const Trunk& trunk, std::string_view problem) {
  const std::string text = fmt::format("Closing the trunk with {} and its channels ({}), because {}.",
                                       net::peer_name(trunk.fd()), trunk.end_.channel_count(), problem);
  if (warned_at_ && ticks_ - *warned_at_ < kTicksToWarnAgain) return log::verbose("{}", text);
  warned_at_ = ticks_;
  log::warning("{}", text);
}

}  // namespace holdfast::trunk
