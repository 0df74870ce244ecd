// An encrypted connection: a Transport over OpenSSL.
//
// OpenSSL reads from and writes to memory that all connections of a thread share. So all that has come takes one recv
// and is decrypted at once, and all that is written takes one send. The connection itself keeps only what did not fit:
// received bytes that the reader had no room for, and encrypted ones that the socket refused.
//
// Performs the handshake within the first reads and writes, or in handshake(). Any thread, one at a time.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/net/transport.h"
#include "common/tls/context.h"

namespace holdfast::tls {

// Returns roughly what all connections of the process hold for their encryption. Any thread.
uint64_t openssl_bytes();

class Channel final : public net::Transport {
 public:
  enum class Role : uint8_t { accepts, connects };

  Channel(int fd, const Context& context, Role role);
  ~Channel() override;  // tells the peer that this was the end, if the socket takes it at once

  // Ends the handshake with a client that shows no certificate, whatever the options say. To be called before it.
  void require_certificate();
  // Ends the handshake with a server whose certificate is for none of these hosts, of which the first is the one that was
  // dialed. To be called before it.
  void require_name(std::vector<std::string> hosts);
  // Takes bytes that were received before the handshake. To be called before any of the functions below.
  void put_back(std::string_view received);
  // Continues the handshake. Returns `done` when it is over, else what it waits for, or `ended` or `failed`.
  net::IoStatus handshake();
  const std::string& peer() const { return peer_; }  // "host:port"
  bool encrypted() const override { return true; }
  std::shared_ptr<const net::PeerCertificate> peer_certificate() const override;

  net::Transfer read_some(std::span<char> to) override;
  net::Transfer write_some(std::string_view bytes) override;
  net::Transfer write_pieces(std::span<iovec> pieces) override;
  std::string problem() const override { return problem_; }  // "" while it has not failed
  size_t pending() const override;
  net::IoStatus shutdown() override;
  void free_buffers() override;
  size_t memory_bytes() const override;

 private:
  static int check_name(int trusted, X509_STORE_CTX* chain);
  void use_buffers();
  void count_kept();
  net::IoStatus receive(size_t most);
  net::IoStatus decrypt(std::span<char> to, size_t& count);
  void keep_received();
  net::IoStatus send();
  net::IoStatus refuse_to_send() const;
  net::IoStatus status_of(int result);
  net::IoStatus fail(int code, std::string problem);
  net::IoStatus lose(int code);

  SSL* const ssl_;
  std::string peer_;         // asked for early: the system does not know it any more once the peer is gone
  std::string undecrypted_;  // received, and not yet read by OpenSSL
  std::string unsent_;       // encrypted, and refused by the socket
  size_t kept_counted_ = 0;  // of both, among openssl_bytes()
  // Plain bytes that are encrypted, the last of them in unsent_. Reported as written once that is empty, so that their
  // owner goes on waiting for the socket.
  size_t promised_ = 0;
  bool shaken_ = false;   // the handshake is over
  bool buffered_ = true;  // OpenSSL has buffers for records
  bool failed_ = false;
  int send_error_ = 0;  // the peer takes nothing any more; what it had sent can still be read
  const config::TlsUserField user_field_;
  std::string problem_;
  std::vector<std::string> required_names_;
  std::string name_mismatch_;
};

}  // namespace holdfast::tls
