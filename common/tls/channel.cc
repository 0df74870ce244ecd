#include "common/tls/channel.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <new>
#include <utility>

#include "common/base/ip_address.h"
#include "common/net/socket.h"
#include "common/net/socket_calls.h"
#include "common/process/exit_signs.h"
#include "common/tls/certificate_names.h"
#include "common/tls/complaints.h"
#include "common/tls/errors.h"

namespace holdfast::tls {

using net::IoStatus;
using net::Transfer;

namespace {

constexpr size_t kMinReceived = 4 * 1024;
constexpr size_t kMaxReceived = 64 * 1024;
constexpr size_t kMaxWritten = 64 * 1024;  // in one call: what a full socket may leave with the connection
constexpr size_t kMaxEncrypted = kMaxWritten + 4 * 1024;
constexpr size_t kMaxWithoutData = 256 * 1024;  // received in one read, and of answers that the peer does not take
constexpr size_t kStateBytes = 20 * 1024;   // what OpenSSL 3.0 keeps of a connection, its peer's certificate included
constexpr size_t kBufferBytes = 40 * 1024;  // while it speaks

std::atomic<uint64_t> held_bytes{0};

// What the connections of a thread share while one of them is at work.
struct Exchange {
  std::array<char, kMaxReceived> buffer;
  std::string_view received;  // for OpenSSL to read
  std::string encrypted;      // what it wrote
};
thread_local Exchange exchange;

int read_wire(BIO* wire, char* to, int room) {
  BIO_clear_retry_flags(wire);
  if (exchange.received.empty()) {
    BIO_set_retry_read(wire);
    return -1;
  }
  const size_t count = std::min(exchange.received.size(), static_cast<size_t>(room));
  std::memcpy(to, exchange.received.data(), count);
  exchange.received.remove_prefix(count);
  return static_cast<int>(count);
}

int write_wire(BIO*, const char* from, int count) {
  if (exchange.encrypted.capacity() < kMaxEncrypted) exchange.encrypted.reserve(kMaxEncrypted);
  exchange.encrypted.append(from, static_cast<size_t>(count));
  return count;
}

long control_wire(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

int create_wire(BIO* wire) {
  BIO_set_init(wire, 1);
  return 1;
}

BIO_METHOD* wire_method() {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "holdfast");
    BIO_meth_set_read(made, read_wire);
    BIO_meth_set_write(made, write_wire);
    BIO_meth_set_ctrl(made, control_wire);
    BIO_meth_set_create(made, create_wire);
    return made;
  }();
  return method;
}

SSL* new_ssl(SSL_CTX* context) {
  SSL* const ssl = SSL_new(context);
  BIO* const wire = BIO_new(wire_method());
  if (ssl == nullptr || wire == nullptr) throw std::bad_alloc();
  SSL_set_bio(ssl, wire, wire);
  return ssl;
}

}  // namespace

Channel::Channel(int fd, const Context& context, Role role)
    : Transport(fd),
      ssl_(new_ssl(role == Role::accepts ? context.for_clients() : context.for_servers())),
      peer_(net::peer_name(fd)),
      user_field_(context.user_field()) {
  held_bytes.fetch_add(kStateBytes + kBufferBytes, std::memory_order_relaxed);
  if (role == Role::accepts) {
    SSL_set_accept_state(ssl_);
  } else {
    SSL_set_connect_state(ssl_);
  }
}

Channel::~Channel() {
  if (shaken_ && !failed_ && unsent_.empty() && !process::stays_connected(fd())) (void)shutdown();
  SSL_free(ssl_);
  held_bytes.fetch_sub(kStateBytes + (buffered_ ? kBufferBytes : 0) + kept_counted_, std::memory_order_relaxed);
}

void Channel::require_certificate() {
  SSL_set_verify(ssl_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
}

void Channel::require_name(std::vector<std::string> hosts) {
  required_names_ = std::move(hosts);
  // A gateway in front of several servers chooses the certificate by this name.
  if (std::string& dialed = required_names_.front(); !parse_ip(dialed)) {
    (void)SSL_ctrl(ssl_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, dialed.data());
    ERR_clear_error();
  }
  SSL_set_app_data(ssl_, this);
  SSL_set_verify(ssl_, SSL_VERIFY_PEER, check_name);
}

// OpenSSL calls this for each certificate of the chain. Its own check of names accepts only one IP address, and requires
// that in addition to a host name.
int Channel::check_name(int trusted, X509_STORE_CTX* chain) {
  if (trusted != 1 || X509_STORE_CTX_get_error_depth(chain) != 0) return trusted;
  const auto* ssl = static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  Channel& channel = *static_cast<Channel*>(SSL_get_app_data(ssl));
  channel.name_mismatch_ = name_mismatch(X509_STORE_CTX_get0_cert(chain), channel.required_names_);
  if (channel.name_mismatch_.empty()) return 1;
  X509_STORE_CTX_set_error(chain, X509_V_ERR_HOSTNAME_MISMATCH);
  return 0;
}

std::shared_ptr<const net::PeerCertificate> Channel::peer_certificate() const {
  return shaken_ ? verified_certificate(ssl_, user_field_) : nullptr;
}

IoStatus Channel::fail(int code, std::string problem) {
  if (!std::exchange(failed_, true)) {
    problem_ = std::move(problem);
    complain(peer_, problem_);
  }
  errno = code;
  return IoStatus::failed;
}

IoStatus Channel::status_of(int result) {
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_WANT_READ:
      return IoStatus::wants_read;
    case SSL_ERROR_ZERO_RETURN:
      return IoStatus::ended;
    default:
      break;
  }
  const std::string problem = take_problem(ssl_);
  return fail(EPROTO, name_mismatch_.empty() ? problem : "its certificate was rejected: " + name_mismatch_);
}

// The peer is gone, which is nothing to complain about. Yet clients that do not accept a certificate may just leave.
IoStatus Channel::lose(int code) {
  if (!shaken_ && SSL_get_state(ssl_) != TLS_ST_BEFORE) {
    return fail(code, "the peer disconnected during the handshake; it may have rejected our certificate or timed out");
  }
  failed_ = true;
  problem_ = std::strerror(code);
  errno = code;
  return IoStatus::failed;
}

// Takes over what the thread's memory holds for OpenSSL: another connection uses it next.
void Channel::keep_received() {
  const std::string_view rest = std::exchange(exchange.received, {});
  if (!rest.empty()) undecrypted_ = rest;
}

// Receives once, `most` bytes at most. Returns `drained` if the socket is empty afterwards.
IoStatus Channel::receive(size_t most) {
  const ssize_t got = net::receive_bytes(fd(), exchange.buffer.data(), most);
  if (got == 0) return IoStatus::ended;
  if (got < 0) return errno == EAGAIN || errno == EWOULDBLOCK ? IoStatus::wants_read : lose(errno);
  exchange.received = {exchange.buffer.data(), static_cast<size_t>(got)};
  return static_cast<size_t>(got) < most ? IoStatus::drained : IoStatus::done;
}

// Sends what OpenSSL has written, after what the socket refused before. Returns `wants_write` if it refuses some again.
IoStatus Channel::send() {
  std::string& encrypted = exchange.encrypted;
  if (!unsent_.empty()) {
    unsent_ += encrypted;
    encrypted.clear();
  }
  std::string& bytes = unsent_.empty() ? encrypted : unsent_;
  if (bytes.empty()) return IoStatus::done;
  ssize_t sent = net::send_bytes(fd(), bytes.data(), bytes.size());
  if (sent < 0 && errno != EAGAIN && errno != EWOULDBLOCK) {
    const int code = errno;
    encrypted.clear();
    if (!shaken_) return lose(code);
    send_error_ = code;
    problem_ = std::strerror(code);
    return refuse_to_send();
  }
  sent = std::max<ssize_t>(sent, 0);
  if (static_cast<size_t>(sent) == bytes.size()) {
    if (&bytes == &unsent_) {
      std::string().swap(unsent_);
      count_kept();
    } else {
      encrypted.clear();
    }
    return IoStatus::done;
  }
  if (&bytes == &unsent_) {
    unsent_.erase(0, static_cast<size_t>(sent));
  } else {
    unsent_.assign(encrypted, static_cast<size_t>(sent));
    encrypted.clear();
  }
  count_kept();
  return IoStatus::wants_write;
}

IoStatus Channel::refuse_to_send() const {
  errno = send_error_;
  return IoStatus::failed;
}

void Channel::count_kept() {
  const size_t former = std::exchange(kept_counted_, memory_bytes());
  held_bytes.fetch_add(kept_counted_ - former, std::memory_order_relaxed);  // may wrap around, and back
}

void Channel::put_back(std::string_view received) {
  undecrypted_ = received;
  count_kept();
}

IoStatus Channel::handshake() {
  if (failed_) return fail(EPROTO, "");
  const std::string held = std::exchange(undecrypted_, {});
  exchange.received = held;
  IoStatus status = IoStatus::wants_read;
  while (status == IoStatus::wants_read) {
    const int result = SSL_do_handshake(ssl_);
    status = result == 1 ? IoStatus::done : status_of(result);
    const IoStatus sent = send();  // also the alert of a failure
    if (status == IoStatus::failed) break;
    if (sent != IoStatus::done) status = sent;
    if (status != IoStatus::wants_read) break;
    const IoStatus received = receive(kMaxReceived);
    if (received != IoStatus::done && received != IoStatus::drained) {
      status = received == IoStatus::ended && SSL_get_state(ssl_) != TLS_ST_BEFORE ? lose(ECONNRESET) : received;
      break;
    }
  }
  keep_received();
  shaken_ = status == IoStatus::done;
  return status;
}

// Decrypts what is there until `to` is full. Returns `wants_read` if nothing is left, `done` if something may be.
IoStatus Channel::decrypt(std::span<char> to, size_t& count) {
  while (count < to.size()) {
    const size_t room = std::min(to.size() - count, size_t{1} << 30);
    use_buffers();
    const int result = SSL_read(ssl_, to.data() + count, static_cast<int>(room));
    if (result <= 0) return status_of(result);
    count += static_cast<size_t>(result);
    if (exchange.received.empty() && SSL_has_pending(ssl_) == 0) return IoStatus::wants_read;
  }
  return IoStatus::done;
}

Transfer Channel::read_some(std::span<char> to) {
  if (failed_) return {.status = fail(EPROTO, "")};
  if (!shaken_) {
    if (const IoStatus status = handshake(); status != IoStatus::done) return {.status = status};
  }
  if ((SSL_get_shutdown(ssl_) & SSL_RECEIVED_SHUTDOWN) != 0) return {.status = IoStatus::ended};
  const std::string held = std::exchange(undecrypted_, {});
  exchange.received = held;
  const size_t most = std::clamp(to.size(), kMinReceived, kMaxReceived);
  size_t count = 0;
  IoStatus status = IoStatus::wants_read;
  bool emptied = false;  // the socket
  if (!held.empty() || SSL_has_pending(ssl_) != 0) status = decrypt(to, count);
  size_t without_data = 0;
  while (count == 0 && status == IoStatus::wants_read) {
    const IoStatus received = receive(most);
    if (received != IoStatus::done && received != IoStatus::drained) {
      status = received;
      break;
    }
    without_data += exchange.received.size();
    emptied = received == IoStatus::drained;
    status = decrypt(to, count);
    if (count == 0 && (without_data > kMaxWithoutData || unsent_.size() > kMaxWithoutData)) {
      status = fail(EPROTO, "the peer keeps sending TLS control messages without any data");
    }
  }
  keep_received();
  if (memory_bytes() != kept_counted_) count_kept();
  if (!exchange.encrypted.empty()) (void)send();  // an alert, or the answer to a change of keys
  if (count == 0) return {.status = status};
  return {count, emptied && status == IoStatus::wants_read ? IoStatus::drained : IoStatus::done};
}

Transfer Channel::write_some(std::string_view bytes) {
  iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  return write_pieces({&piece, 1});
}

Transfer Channel::write_pieces(std::span<iovec> pieces) {
  if (failed_) return {.status = fail(EPROTO, "")};
  if (send_error_ != 0) return {.status = refuse_to_send()};
  if (!shaken_) {
    if (const IoStatus status = handshake(); status != IoStatus::done) return {.status = status};
  }
  if (!unsent_.empty()) {
    if (const IoStatus sent = send(); sent != IoStatus::done) return {.status = sent};
  }
  if (promised_ > 0) return {.count = std::exchange(promised_, 0)};
  size_t count = 0;
  for (const iovec& piece : pieces) {
    std::string_view bytes(static_cast<const char*>(piece.iov_base), piece.iov_len);
    bytes = bytes.substr(0, kMaxWritten - count);
    while (!bytes.empty()) {
      use_buffers();
      const int written = SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size()));
      if (written <= 0) return {.status = fail(EPROTO, take_problem(ssl_))};
      bytes.remove_prefix(static_cast<size_t>(written));
      count += static_cast<size_t>(written);
    }
    if (count == kMaxWritten) break;
  }
  const IoStatus sent = send();
  if (sent == IoStatus::done) return {.count = count};
  promised_ = count;
  return {.status = sent};
}

size_t Channel::pending() const { return undecrypted_.size() + (SSL_has_pending(ssl_) != 0 ? 1 : 0); }

IoStatus Channel::shutdown() {
  if (failed_) return IoStatus::failed;
  if ((SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) == 0) (void)SSL_shutdown(ssl_);
  ERR_clear_error();
  if (const IoStatus sent = send(); sent != IoStatus::done) return sent;
  return ::shutdown(fd(), SHUT_WR) == 0 ? IoStatus::done : IoStatus::failed;
}

void Channel::use_buffers() {
  if (!std::exchange(buffered_, true)) held_bytes.fetch_add(kBufferBytes, std::memory_order_relaxed);
}

void Channel::free_buffers() {
  if (!buffered_ || SSL_free_buffers(ssl_) != 1) return;
  buffered_ = false;
  held_bytes.fetch_sub(kBufferBytes, std::memory_order_relaxed);
}

// Without OpenSSL's memory, which Redis counts neither for a client nor for maxmemory.
size_t Channel::memory_bytes() const { return undecrypted_.capacity() + unsent_.capacity(); }

uint64_t openssl_bytes() { return held_bytes.load(std::memory_order_relaxed); }

}  // namespace holdfast::tls
