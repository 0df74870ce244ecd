#include "node/cluster/wire/message.h"

#include <algorithm>
#include <bit>
#include <concepts>
#include <cstring>
#include <type_traits>

#include "common/base/ip_address.h"

namespace holdfast::cluster {

namespace {

constexpr std::string_view kSignature = "RCmb";
constexpr uint16_t kVersion = 1;
constexpr size_t kIpBytes = 46;
constexpr size_t kHeaderPadding = 30;
constexpr size_t kGossipEntryBytes = 104;
constexpr size_t kExtensionHead = 8;  // length, type and two zeros; every extension's length is a multiple of this
constexpr size_t kExtensionCountAt = 2214;
constexpr size_t kMaxName = 255;
constexpr uint16_t kTakesClientAddress = 1024;  // among the node flags

// Redis and Valkey agree on the first four. Redis 8 uses the number of client_ipv4 for a secret of 40 characters.
enum class Extension : uint16_t {
  hostname = 0,
  nodename = 1,
  forgotten = 2,
  shard = 3,
  client_ipv4 = 4,
  client_ipv6 = 5,
  client_port = 6,
  client_tls_port = 7,
};

template <std::unsigned_integral Number>
Number big_endian(Number number) {
  if constexpr (std::endian::native == std::endian::little && sizeof number > 1) return std::byteswap(number);
  return number;
}

bool is_gossip(MessageType type) {
  return type == MessageType::ping || type == MessageType::pong || type == MessageType::meet;
}

class Writer {
 public:
  template <std::unsigned_integral Number>
  void number(Number number) {
    const Number sent = big_endian(number);
    out_.append(reinterpret_cast<const char*>(&sent), sizeof sent);
  }
  void bytes(std::string_view bytes) { out_ += bytes; }
  void zeros(size_t count) { out_.append(count, '\0'); }
  // A field of fixed size that ends with a zero at least.
  void text(std::string_view text, size_t size) {
    text = text.substr(0, size - 1);
    out_ += text;
    zeros(size - text.size());
  }
  void id(const std::optional<NodeId>& id) { id ? bytes(id->view()) : zeros(NodeId::kLength); }
  // Appends an extension, whose content `write` appends.
  template <class Write>
  void extension(Extension type, Write write) {
    const size_t start = out_.size();
    zeros(sizeof(uint32_t));
    number(static_cast<uint16_t>(type));
    zeros(2);
    write();
    zeros((kExtensionHead - (out_.size() - start) % kExtensionHead) % kExtensionHead);
    patch(start, static_cast<uint32_t>(out_.size() - start));
    patch(kExtensionCountAt, ++extensions_);
  }
  std::string take() {
    patch(kSignature.size(), static_cast<uint32_t>(out_.size()));
    return std::move(out_);
  }

 private:
  template <std::unsigned_integral Number>
  void patch(size_t at, Number number) {
    const Number sent = big_endian(number);
    std::memcpy(out_.data() + at, &sent, sizeof sent);
  }

  std::string out_;
  uint16_t extensions_ = 0;
};

// Reads fields in their order. What is read beyond the end is zeros, and is noted.
class Reader {
 public:
  explicit Reader(std::string_view input) : rest_(input) {}

  template <std::unsigned_integral Number>
  Number number() {
    Number received = 0;
    const std::string_view from = bytes(sizeof received);
    if (from.size() == sizeof received) std::memcpy(&received, from.data(), sizeof received);
    return big_endian(received);
  }
  // Returns fewer bytes, and becomes !fits(), if there are not so many.
  std::string_view bytes(uint64_t count) {
    fits_ = fits_ && count <= rest_.size();
    const std::string_view taken = fits_ ? rest_.substr(0, count) : std::string_view();
    rest_.remove_prefix(taken.size());
    return taken;
  }
  // What stands before the first zero of a field.
  std::string_view text(size_t size) {
    const std::string_view field = bytes(size);
    return field.substr(0, field.find('\0'));
  }
  SlotSet slots() {
    const std::string_view from = bytes(SlotSet::kBytes);
    return from.size() == SlotSet::kBytes ? SlotSet::from_bytes(from) : SlotSet();
  }
  std::optional<NodeId> id() { return id_of(bytes(NodeId::kLength)); }
  static std::optional<NodeId> id_of(std::string_view text) {
    const auto id = NodeId::parse(text);
    return id && !id->is_zero() ? id : std::nullopt;
  }
  size_t left() const { return rest_.size(); }
  bool fits() const { return fits_; }

 private:
  std::string_view rest_;
  bool fits_ = true;
};

bool is_plain(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); }

// An address or a name that somebody announces: it goes into nodes.conf and replies, where spaces and commas divide.
bool is_host(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return is_plain(c) || std::string_view(".-_:%").contains(c); });
}
bool is_hostname(std::string_view text) {
  return text.size() <= kMaxName &&
         std::ranges::all_of(text, [](char c) { return is_plain(c) || c == '.' || c == '-'; });
}
bool is_nodename(std::string_view text) {
  return text.size() <= kMaxName && std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}
bool is_ip(std::string_view text, bool ipv6) { return is_host(text) && text.contains(':') == ipv6 && parse_ip(text); }

void put_entry(Writer& out, const GossipEntry& entry) {
  out.id(entry.id);
  out.number(entry.ping_sent_s);
  out.number(entry.pong_received_s);
  out.text(entry.ip, kIpBytes);
  out.number(entry.port);
  out.number(entry.bus_port);
  out.number(entry.flags);
  out.number(entry.other_port);
  out.zeros(2);
}

void put(Writer& out, const Gossip& gossip) {
  for (const GossipEntry& entry : gossip.entries) put_entry(out, entry);
  const auto put_text = [&out](Extension type, std::string_view text) {
    if (!text.empty()) out.extension(type, [&] { out.text(text, std::min(text.size(), kMaxName) + 1); });
  };
  const auto put_port = [&out](Extension type, uint16_t port) {
    if (port != 0) out.extension(type, [&] { out.number(port); });
  };
  put_text(Extension::hostname, gossip.hostname);
  put_text(Extension::nodename, gossip.nodename);
  put_text(Extension::client_ipv4, gossip.client.ipv4);
  put_text(Extension::client_ipv6, gossip.client.ipv6);
  put_port(Extension::client_port, gossip.client.port);
  put_port(Extension::client_tls_port, gossip.client.tls_port);
  for (const ForgottenNode& node : gossip.forgotten) {
    out.extension(Extension::forgotten, [&] {
      out.id(node.id);
      out.number(node.seconds);
    });
  }
  if (gossip.shard) out.extension(Extension::shard, [&] { out.id(gossip.shard); });
}

void put(Writer& out, const FailNews& news) { out.id(news.failed); }

void put(Writer& out, const Publication& publication) {
  out.number(static_cast<uint32_t>(publication.channel.size()));
  out.number(static_cast<uint32_t>(publication.message.size()));
  out.bytes(publication.channel);
  out.bytes(publication.message);
}

void put(Writer& out, const SlotsNews& news) {
  out.number(news.config_epoch);
  out.id(news.owner);
  out.bytes(news.slots.bytes());
}

void put(Writer& /*out*/, std::monostate /*nothing*/) {}

// Returns nothing if it names no node or no address.
std::optional<GossipEntry> entry_from(Reader& in) {
  const auto id = in.id();
  GossipEntry entry;
  entry.ping_sent_s = in.number<uint32_t>();
  entry.pong_received_s = in.number<uint32_t>();
  entry.ip = in.text(kIpBytes);
  entry.port = in.number<uint16_t>();
  entry.bus_port = in.number<uint16_t>();
  entry.flags = in.number<uint16_t>() & node_flag::kKnown;
  entry.other_port = in.number<uint16_t>();
  in.bytes(2);
  if (!id || !is_host(entry.ip)) return std::nullopt;
  entry.id = *id;
  return entry;
}

// Skips an extension that is unknown or has invalid content.
void read_extension(Extension type, std::string_view content, Gossip& gossip) {
  const std::string_view text = content.substr(0, content.find('\0'));
  Reader in(content);
  switch (type) {
    case Extension::hostname:
      if (is_hostname(text)) gossip.hostname = text;
      return;
    case Extension::nodename:
      if (is_nodename(text)) gossip.nodename = text;
      return;
    case Extension::forgotten: {
      const auto id = in.id();
      const auto seconds = in.number<uint64_t>();
      if (id && in.fits()) gossip.forgotten.push_back({*id, seconds});
      return;
    }
    case Extension::shard:
      gossip.shard = in.id();
      return;
    case Extension::client_ipv4:
      gossip.has_secret = content.size() >= NodeId::kLength;
      if (!gossip.has_secret && is_ip(text, false)) gossip.client.ipv4 = text;
      return;
    case Extension::client_ipv6:
      if (is_ip(text, true)) gossip.client.ipv6 = text;
      return;
    case Extension::client_port:
      gossip.client.port = in.number<uint16_t>();
      return;
    case Extension::client_tls_port:
      gossip.client.tls_port = in.number<uint16_t>();
      return;
  }
}

// Returns nothing if the entries and extensions do not fill the message exactly.
std::optional<Gossip> gossip_from(Reader& in, size_t entries, size_t extensions) {
  if (entries * kGossipEntryBytes > in.left()) return std::nullopt;
  Gossip gossip;
  gossip.entries.reserve(entries);
  for (size_t i = 0; i < entries; ++i) {
    if (auto entry = entry_from(in)) gossip.entries.push_back(std::move(*entry));
  }
  for (size_t i = 0; i < extensions; ++i) {
    const uint64_t length = in.number<uint32_t>();
    const auto type = in.number<uint16_t>();
    in.bytes(2);
    if (length < kExtensionHead || length % kExtensionHead != 0) return std::nullopt;
    const std::string_view content = in.bytes(length - kExtensionHead);
    if (!in.fits()) return std::nullopt;
    read_extension(static_cast<Extension>(type), content, gossip);
  }
  if (gossip.has_secret) gossip.client = {};  // the sender runs Redis, where the higher numbers mean something else
  if (in.left() != 0) return std::nullopt;
  return gossip;
}

std::optional<Publication> publication_from(Reader& in) {
  const uint64_t channel = in.number<uint32_t>(), message = in.number<uint32_t>();
  if (channel + message != in.left()) return std::nullopt;
  Publication publication;
  publication.channel = in.bytes(channel);
  publication.message = in.bytes(message);
  return publication;
}

// Returns whether the rest is what this type adds.
bool read_body(Reader& in, Message& message, size_t entries, size_t extensions) {
  switch (message.header.type) {
    case MessageType::ping:
    case MessageType::pong:
    case MessageType::meet: {
      auto gossip = gossip_from(in, entries, extensions);
      if (gossip) message.body = std::move(*gossip);
      return gossip.has_value();
    }
    case MessageType::fail: {
      const auto failed = in.id();
      if (failed) message.body = FailNews{*failed};
      return failed && in.left() == 0;
    }
    case MessageType::publish:
    case MessageType::publish_to_shard: {
      auto publication = publication_from(in);
      if (publication) message.body = std::move(*publication);
      return publication.has_value();
    }
    case MessageType::update: {
      SlotsNews news;
      news.config_epoch = in.number<uint64_t>();
      const auto owner = in.id();
      news.slots = in.slots();
      if (!owner || !in.fits() || in.left() != 0) return false;
      news.owner = *owner;
      message.body = news;
      return true;
    }
    case MessageType::vote_request:
    case MessageType::vote:
    case MessageType::start_manual_failover:
      return in.left() == 0;
    case MessageType::module:  // nobody here receives its content
      return true;
  }
  return false;  // a type that is unknown
}

// Reads a whole message. Returns false if it is to be passed over.
bool read(std::string_view input, Message& message) {
  Reader in(input);
  in.bytes(kSignature.size() + sizeof(uint32_t));
  if (in.number<uint16_t>() != kVersion) return false;
  Header& header = message.header;
  header.port = in.number<uint16_t>();
  header.type = static_cast<MessageType>(in.number<uint16_t>());
  const size_t entries = in.number<uint16_t>();
  header.current_epoch = in.number<uint64_t>();
  header.config_epoch = in.number<uint64_t>();
  header.offset = static_cast<int64_t>(in.number<uint64_t>());
  const auto sender = in.id();
  header.slots = in.slots();
  const std::string_view primary = in.bytes(NodeId::kLength);
  header.primary = Reader::id_of(primary);
  header.ip = in.text(kIpBytes);
  const size_t extensions = in.number<uint16_t>();
  in.bytes(kHeaderPadding);
  header.other_port = in.number<uint16_t>();
  header.bus_port = in.number<uint16_t>();
  const auto node_flags = in.number<uint16_t>();
  header.node_flags = node_flags & node_flag::kKnown;
  header.takes_client_address = (node_flags & kTakesClientAddress) != 0;
  header.state_ok = in.number<uint8_t>() == 0;
  header.message_flags = in.number<uint8_t>();
  in.bytes(2);
  if (!sender || !is_host(header.ip)) return false;
  if (!header.primary && primary.find_first_not_of(std::string_view("\0000", 2)) != std::string_view::npos)
    return false;
  header.sender = *sender;
  return read_body(in, message, entries, extensions) && in.fits();
}

}  // namespace

std::string encode(const Message& message) {
  const Header& header = message.header;
  const auto* gossip = std::get_if<Gossip>(&message.body);
  Writer out;
  out.bytes(kSignature);
  out.zeros(sizeof(uint32_t));  // the length, set at the end
  out.number(kVersion);
  out.number(header.port);
  out.number(static_cast<uint16_t>(header.type));
  out.number(static_cast<uint16_t>(gossip == nullptr ? 0 : gossip->entries.size()));
  out.number(header.current_epoch);
  out.number(header.config_epoch);
  out.number(static_cast<uint64_t>(header.offset));
  out.id(header.sender);
  out.bytes(header.slots.bytes());
  out.id(header.primary);
  out.text(header.ip, kIpBytes);
  out.zeros(sizeof(uint16_t));  // the number of extensions, set as they are written
  out.zeros(kHeaderPadding);
  out.number(header.other_port);
  out.number(header.bus_port);
  out.number(static_cast<uint16_t>(header.node_flags | (header.takes_client_address ? kTakesClientAddress : 0)));
  out.number(static_cast<uint8_t>(header.state_ok ? 0 : 1));
  const uint8_t extensions = is_gossip(header.type) ? message_flag::kHasExtensions : 0;
  out.number(static_cast<uint8_t>(header.message_flags | extensions));
  out.zeros(2);
  std::visit([&out](const auto& body) { put(out, body); }, message.body);
  return out.take();
}

Parsed parse(std::string_view input) {
  Parsed parsed;
  const size_t begun = std::min(input.size(), kSignature.size());
  if (input.substr(0, begun) != kSignature.substr(0, begun)) {
    parsed.status = Parsed::Status::broken;
    return parsed;
  }
  if (input.size() < kSignature.size() + sizeof(uint32_t)) return parsed;
  Reader in(input.substr(begun));
  const size_t length = in.number<uint32_t>();
  if (length < kHeaderBytes || length > kMaxMessageBytes) {
    parsed.status = Parsed::Status::broken;
    return parsed;
  }
  parsed.bytes = length;
  if (input.size() < length) return parsed;
  const bool usable = read(input.substr(0, length), parsed.message);
  parsed.status = usable ? Parsed::Status::whole : Parsed::Status::passed_over;
  return parsed;
}

}  // namespace holdfast::cluster
