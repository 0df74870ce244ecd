#include "sentinel/proxy/takeover/channel.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/link/encoding.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr std::string_view kFailed = "failed";
constexpr size_t kHeadBytes = 16;
constexpr size_t kLargestRead = 256 * 1024;  // memory grows with the bytes that arrive, not with an announced length

struct alignas(cmsghdr) SocketList {
  char bytes[CMSG_SPACE(Channel::kMaxSockets * sizeof(int))] = {};
};

}  // namespace

Result<SocketPair> make_socket_pair(int type) {
  int ends[2];
  if (::socketpair(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) return fail_errno(errno, "socketpair");
  return SocketPair(ends[0], ends[1]);
}

Result<> Channel::send(std::string_view kind, std::string_view body, std::span<const int> sockets) {
  if (sockets.size() > kMaxSockets) return fail("there are more than {} listening sockets", kMaxSockets);
  std::string head;
  link::put_word(head, kind.size());
  link::put_word(head, body.size());
  auto sent = write(head.append(kind), sockets);
  if (sent) sent = write(body, {});
  if (!sent && peer_has_closed()) return std::unexpected(receive(kFailed).error());  // it may have sent the reason
  return sent;
}

void Channel::send_failure(std::string_view reason) { (void)send(kFailed, reason); }

Result<Channel::Message> Channel::receive(std::string_view kind) {
  Message message;
  std::string head;
  auto received = read(head, kHeadBytes, message.sockets);
  link::Reader lengths(head);
  if (received) received = read(message.kind, lengths.word(), message.sockets);
  if (received) received = read(message.body, lengths.word(), message.sockets);
  if (!received) return std::unexpected(received.error());
  if (message.kind == kFailed) return fail("{}", message.body);
  if (message.kind != kind) return fail("the other process sent an unexpected message");
  return message;
}

Result<> Channel::write(std::string_view bytes, std::span<const int> sockets) {
  while (!bytes.empty()) {
    iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
    msghdr header{.msg_iov = &piece, .msg_iovlen = 1};
    SocketList list;
    if (!sockets.empty()) {
      header.msg_control = list.bytes;
      header.msg_controllen = CMSG_SPACE(sockets.size_bytes());
      auto* rights = reinterpret_cast<cmsghdr*>(list.bytes);
      rights->cmsg_len = CMSG_LEN(sockets.size_bytes());
      rights->cmsg_level = SOL_SOCKET;
      rights->cmsg_type = SCM_RIGHTS;
      std::memcpy(CMSG_DATA(rights), sockets.data(), sockets.size_bytes());
    }
    if (const ssize_t count = ::sendmsg(socket_.get(), &header, MSG_NOSIGNAL | MSG_DONTWAIT); count >= 0) {
      bytes.remove_prefix(static_cast<size_t>(count));
      sockets = {};
    } else if (auto ready = wait_to_retry(POLLOUT); !ready) {
      return ready;
    }
  }
  return {};
}

Result<> Channel::read(std::string& to, size_t count, std::vector<net::OwnedDescriptor>& sockets) {
  for (size_t done = 0; done < count;) {
    to.resize(std::min(count, done + kLargestRead));
    iovec piece{to.data() + done, to.size() - done};
    SocketList list;
    msghdr header{.msg_iov = &piece, .msg_iovlen = 1, .msg_control = list.bytes, .msg_controllen = sizeof list.bytes};
    const ssize_t got = ::recvmsg(socket_.get(), &header, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno == ECONNRESET)) return fail("the other process has exited");
    if (got < 0) {
      if (auto ready = wait_to_retry(POLLIN); !ready) return ready;
      continue;
    }
    done += static_cast<size_t>(got);
    if (const cmsghdr* rights = CMSG_FIRSTHDR(&header); rights != nullptr && rights->cmsg_type == SCM_RIGHTS) {
      for (size_t at = CMSG_LEN(0); at < rights->cmsg_len; at += sizeof(int)) {
        int fd = -1;
        std::memcpy(&fd, list.bytes + at, sizeof fd);
        sockets.emplace_back(fd);
      }
    }
    if ((header.msg_flags & MSG_CTRUNC) != 0) return fail("the limit of open files leaves no room for all sockets");
  }
  return {};
}

Result<> Channel::wait_to_retry(short event) const {
  if (errno != EAGAIN && errno != EINTR) return fail_errno(errno, "the connection to the other process failed");
  if (poll_for(event, patience_) == 0) return fail("the other process did not respond for {} s", patience_.count());
  return {};
}

int Channel::poll_for(short event, Millis timeout) const {
  pollfd watched{socket_.get(), event, 0};
  while (::poll(&watched, 1, static_cast<int>(timeout.count())) < 0 && errno == EINTR) {
  }
  return watched.revents;
}

bool Channel::has_input() const { return poll_for(POLLIN, Millis(0)) != 0; }

bool Channel::peer_has_closed() const { return (poll_for(POLLIN, Millis(0)) & POLLHUP) != 0; }

}  // namespace holdfast::sentinel::proxy
