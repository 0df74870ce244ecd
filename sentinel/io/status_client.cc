#include "sentinel/io/status_client.h"

#include <cerrno>

#include "common/page/words.h"
#include "sentinel/status/terminal_text.h"

namespace holdfast::sentinel {

namespace {

constexpr Seconds kPatience{5};

}  // namespace

StatusClient::StatusClient(boost::asio::io_context& io, Endpoint sentinel, access::Login login,
                           net::Encryption* encryption)
    : io_(io), sentinel_(std::move(sentinel)), login_(std::move(login)), encryption_(encryption) {}

StatusClient::~StatusClient() {
  if (link_ != nullptr) link_->close();
}

void StatusClient::on_link_down(net::RespLink&, const Error& error) { failure_ = error; }

Result<std::vector<Json>> StatusClient::ask(const std::vector<std::string>& paths) {
  if (link_ == nullptr) {
    failure_.reset();
    link_ = net::RespLink::open(io_, {.address = sentinel_, .connect_timeout = kPatience, .encryption = encryption_},
                                *this);
    if (auto done = log_in(); !done) {
      if (link_ != nullptr) link_->close();
      link_.reset();
      return std::unexpected(done.error());
    }
  }
  std::vector<net::RespLink::Command> commands;
  for (const std::string& path : paths) commands.push_back({"SENTINEL", "API", path});
  const auto replies = execute(commands);
  if (!replies) return std::unexpected(replies.error());
  std::vector<Json> answers;
  for (const resp::Reply& reply : *replies) {
    if (reply.is_error()) return std::unexpected(explained_refusal(reply.text));
    answers.push_back(Json::parse(reply.text, nullptr, false));
    if (answers.back().is_discarded()) return fail("{} sent a reply that is not JSON", page::address_text(sentinel_));
  }
  return answers;
}

Result<> StatusClient::log_in() {
  access::Login login = login_;
  for (const net::RespLink::Command& command : login.commands()) {
    const auto replies = execute({command});
    if (!replies) return std::unexpected(replies.error());
    const resp::Reply& reply = replies->front();
    // A password for a server that wants none is no mistake worth stopping for.
    if (!reply.is_error() || reply.text.contains("without any password configured")) break;
    if (login.fails_with(reply.text)) return std::unexpected(explained_refusal(reply.text));
  }
  return {};
}

// Runs the event loop until the replies are there.
Result<std::vector<resp::Reply>> StatusClient::execute(const std::vector<net::RespLink::Command>& commands) {
  std::vector<resp::Reply> got;
  link_->send(commands, [&](std::span<const resp::Reply> replies) { got.assign(replies.begin(), replies.end()); });
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  io_.restart();
  while (got.empty() && !failure_ && io_.run_one_until(deadline) > 0) {
  }
  if (!got.empty()) return got;
  const Error error = explained(failure_.value_or(Error{"", ETIMEDOUT}));
  link_->close();
  link_.reset();
  return std::unexpected(error);
}

Error StatusClient::explained(const Error& error) const {
  const std::string where = printable(page::address_text(sentinel_));
  if (error.code == ECONNREFUSED) {
    return {fmt::format("Nothing is listening on {}: is the sentinel running, and is this its port?", where),
            error.code};
  }
  if (error.code == ETIMEDOUT) return {fmt::format("{} does not respond", where), error.code};
  if (error.text.starts_with("Protocol error")) {
    return {fmt::format("{} does not speak Redis's protocol: is it another port, such as http-port?", where), 0};
  }
  return {fmt::format("{}: {}", where, printable(error.text)), error.code};
}

Error StatusClient::explained_refusal(const std::string& reply) const {
  const std::string where = printable(page::address_text(sentinel_));
  if (reply.starts_with("NOAUTH"))
    return {where + " requires a password: set REDISCLI_AUTH, or use --pass (and --user)"};
  if (reply.starts_with("WRONGPASS")) return {where + " does not accept this user and password"};
  if (reply.starts_with("NOPERM")) return {where + ": this user needs the permission +sentinel|api"};
  if (reply.find("No such master") != std::string::npos) return {where + " monitors no group with this name"};
  if (reply.find("nknown") != std::string::npos) return {where + " is not a Holdfast sentinel"};
  return {fmt::format("{} replied: {}", where, printable(reply))};
}

}  // namespace holdfast::sentinel
