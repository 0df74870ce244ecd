// Gives one input to each parser of proxy links: as frames for the proxy, chunks for a node, receipts, a saved table,
// segments for both ends of a trunk, and a saved trunk.
#include "common/link/node_end.h"
#include "common/link/trunk_end.h"
#include "node/proxy/resume_verdict.h"
#include "sentinel/proxy/core/proxied_client.h"
#include "tests/fuzz/fuzz_targets.h"

namespace holdfast::fuzz {

namespace {

using sentinel::proxy::ProxiedClient;

// With `cuts`, the rest of the input answers a resume.
void as_frames(std::string_view input, size_t piece, bool cuts) {
  const Instant now;
  ProxiedClient client(now);
  client.take_input(std::string(200, 'i'), now);
  client.greet({}, now);
  client.take_output("+LINKED\r\n", now);
  for (size_t at = 0; at < input.size(); at += piece) {
    client.take_output(input.substr(at, piece), now);
    client.to_node().clear();
    if (!cuts || at != 3 * piece) continue;
    client.link_lost(false, now);
    if (client.state() != ProxiedClient::State::held) break;
    client.greet({}, now);
    client.take_output("+LINKED\r\n", now);
  }
  if (client.buffered_bytes() > 1000 + 200 * input.size()) throw Finding("the proxy holds more than it was sent");
}

Result<std::string> as_chunks(std::string_view input, size_t piece, bool resumed) {
  link::NodeEnd end(1, resumed);
  std::string frames, received;
  for (int i = 0; i < 3; ++i) end.close_frame_with_receipt(frames = "reply", 0, 0, true, true);
  for (size_t at = 0; at < input.size(); at += piece) {
    std::string bytes(input.substr(at, piece));
    const auto count = end.unwrap(bytes);
    if (!count) return std::unexpected(count.error());
    received.append(bytes, 0, *count);
    end.executed(*count);
    end.answered(false);
    end.stopped(true);
  }
  frames.clear();
  std::string text;
  link::put_receipt(text, end.close_frame_with_receipt(frames, 0, 0, true, true));
  return received;
}

void as_receipts(std::string_view input) {
  const Instant now;
  node::ReceiptTable table, copy;
  link::ReceiptAssembler assembler;
  if (!table.load(input, now)) table.reset(0, now);
  link::Claim claim = link::parse_claim(input).value_or(link::Claim());
  for (link::Reader reader(input); reader.ok() && !reader.rest().empty();) {
    const std::string_view text = reader.string();
    std::string frames;
    const auto receipt = assembler.assemble(text, frames);
    if (const auto abridged = link::parse_abridged(text))
      assembler.restore(*abridged, [](std::string_view request) { return request; });
    if (!receipt) continue;
    table.apply(*receipt, now);
    claim.link = receipt->link;
    claim.frames = receipt->acknowledged;
  }
  (void)node::judge_resume(claim, {claim.history, claim.written}, {}, table);
  std::string saved;
  table.save(saved);
  if (!copy.load(saved, now) || copy.size() != table.size()) throw Finding("a saved table does not load");
}

// It echoes what it reads. Channel 2 is never read, and channel 3 is closed when it has input.
class TrunkEcho final : link::TrunkEnd::Listener {
 public:
  explicit TrunkEcho(link::TrunkEnd::Side side) : end(side, budget) {}

  void receive(std::string_view input, size_t piece) {
    for (size_t at = 0; at < input.size() && end.receive(input.substr(at, piece)); at += piece) {
      while (end.accept() != nullptr) continue;
      for (link::TrunkEnd::ChannelId id = 1; id <= 4; ++id) {
        if (link::TrunkEnd::Channel* channel = end.find(id)) serve(*channel);
      }
      if (at % 64 == 0) end.tend();
      end.sent(end.output().size() / 2);
      end.give_turns();
    }
    end.reset_all();
  }

  link::WindowBudget budget{.limit = link::TrunkEnd::kMaxWindow};
  link::TrunkEnd end;

 private:
  void readable() override {}
  void writable() override {}
  bool may_buffer_more() const override { return true; }

  void serve(link::TrunkEnd::Channel& channel) {
    channel.listener = this;
    if (channel.unread_bytes() > link::TrunkEnd::kMaxWindow) throw Finding("a channel holds more than its window");
    if (channel.unread_bytes() == 0 || channel.id() == 2) return;
    if (channel.id() == 3) return end.close(channel);
    std::string bytes(channel.unread_bytes(), '\0');
    end.read(channel, bytes);
    if (!channel.is_reset()) end.add_data(std::string_view(bytes).substr(0, end.begin_data(channel, bytes.size())));
  }
};

void as_segments(std::string_view input) {
  using Side = link::TrunkEnd::Side;
  for (const size_t piece : {size_t{1}, size_t{50}}) {
    TrunkEcho node(Side::node), proxy(Side::proxy), restored(Side::proxy);
    node.receive(input, piece);
    for (int i = 0; i < 4; ++i) proxy.end.open();
    proxy.receive(input, piece);
    if (restored.end.restore(input)) restored.receive(input, piece);
  }
  link::WindowBudget budget;
  link::TrunkEnd whole(Side::node, budget), bytewise(Side::node, budget), copy(Side::node, budget);
  bool valid = true;
  for (size_t at = 0; at < input.size() && valid; ++at) valid = bytewise.receive(input.substr(at, 1)).has_value();
  if (whole.receive(input).has_value() != valid || (valid && whole.save() != bytewise.save())) {
    throw Finding("a trunk's state depends on the pieces in which its input arrives");
  }
  if (valid && !copy.restore(whole.save())) throw Finding("a saved trunk does not load");
}

}  // namespace

void fuzz_link(std::string_view input) {
  as_frames(input, 1, false);
  as_frames(input, 20, true);
  for (const bool resumed : {false, true}) {
    const auto whole = as_chunks(input, input.size(), resumed), bytewise = as_chunks(input, 1, resumed);
    if (whole.value_or("failed") != bytewise.value_or("failed") && input.size() < link::NodeEnd::kWindow) {
      throw Finding("the input depends on the pieces in which it arrives");
    }
  }
  as_receipts(input);
  as_segments(input);
}

}  // namespace holdfast::fuzz
