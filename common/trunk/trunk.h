// Drives a link::TrunkEnd on a socket, and makes each of its channels look like a connection. Executor thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/link/trunk_end.h"
#include "common/net/shared_transport.h"
#include "common/net/stream.h"

namespace holdfast::trunk {

class Trunk;
class Trunks;

// Destroying a channel closes it. The peer still gets what was written.
class Channel final : public net::SharedTransport, private link::TrunkEnd::Listener {
 public:
  Channel(std::shared_ptr<Trunk> trunk, link::TrunkEnd::Channel& state);
  ~Channel() override;

  Trunk& trunk() const { return *trunk_; }
  link::TrunkEnd::ChannelId id() const { return state_.id(); }

  net::Transfer read_some(std::span<char> to) override;
  net::Transfer write_some(std::string_view bytes) override;
  net::Transfer write_pieces(std::span<iovec> pieces) override;
  net::IoStatus shutdown() override;
  bool encrypted() const override;
  std::shared_ptr<const net::PeerCertificate> peer_certificate() const override;
  std::string problem() const override { return "the channel was reset"; }
  size_t memory_bytes() const override { return sizeof *this + state_.memory_bytes(); }

  void report_to(Observer* observer) override;
  bool has_unread_input() override;
  void write_through() override { state_.has_priority = true; }

 private:
  void readable() override;
  void writable() override;
  bool may_buffer_more() const override { return observer_ != nullptr && observer_->may_buffer_more(); }

  const std::shared_ptr<Trunk> trunk_;
  link::TrunkEnd::Channel& state_;
  Observer* observer_ = nullptr;
};

class Trunk final : public std::enable_shared_from_this<Trunk>, private net::StreamEvents {
 public:
  Trunk(Trunks& trunks, std::unique_ptr<net::Transport> transport);  // see Trunks::add()

  int fd() const { return fd_; }  // stays open for as long as the trunk exists
  bool encrypted() const { return encrypted_; }
  const std::shared_ptr<const net::PeerCertificate>& peer_certificate() const { return certificate_; }
  bool is_open() const { return stream_.fd() >= 0; }
  bool is_idle() const { return end_.channel_count() == 0; }

  bool takes_channels() const { return is_open() && !retired_ && end_.may_open(); }
  std::unique_ptr<Channel> open_channel();  // requires takes_channels()
  // The trunk takes no more channels, and closes after its last one.
  void retire();
  // Resets all channels. The socket is left untouched until the trunk is destroyed, because another process may have it.
  void close();

  // --- For a takeover.
  std::string save() const { return end_.save(); }
  Result<> restore(std::string_view text);
  std::unique_ptr<Channel> claim_channel(link::TrunkEnd::ChannelId id);  // null if it is unknown or in use
  void close_unclaimed();

 private:
  friend class Channel;
  friend class Trunks;

  void readable() override;
  void writable() override;
  bool receive();  // returns whether it has emptied the socket
  std::unique_ptr<Channel> accept_channel();
  template <class Add>
  net::Transfer write(link::TrunkEnd::Channel& channel, size_t bytes, const Add& add);
  net::Transfer write(link::TrunkEnd::Channel& channel, std::string_view bytes);  // copies them
  net::Transfer write(link::TrunkEnd::Channel& channel, std::span<iovec> pieces);
  size_t send_directly(std::span<iovec> pieces, size_t bytes);
  void send();
  void flush();
  void flush_soon();
  void close_channel(link::TrunkEnd::Channel& channel);
  void tick(bool tends);

  Trunks& trunks_;
  const int fd_;
  const bool encrypted_;
  const std::shared_ptr<const net::PeerCertificate> certificate_;
  link::TrunkEnd end_;
  net::Stream stream_;
  std::unique_ptr<net::Transport> closed_;   // the socket, after close()
  bool to_read_ = false, to_flush_ = false;  // Both stay set once Trunks has let go of this trunk.
  bool unconfirmed_ = false;                 // An end that has arrived with the last bytes raises no event.
  bool retired_ = false;
  uint32_t idle_ticks_ = 0;
};

}  // namespace holdfast::trunk
