#include "sentinel/cli/status_request.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

const std::string_view kStatusUsage =
    "Usage: holdfast-sentinel --status [host:port] [options]\n\n"
    "Asks a running sentinel (127.0.0.1:26379) for the state of its groups, and prints it as 'holdfast status'\n"
    "does: their health, their members, which replica would take over, and the last changes of primary.\n\n"
    "  --group NAME      show only this group\n"
    "  --history         show only the last failovers, in full detail\n"
    "  --watch           refresh until Ctrl-C is pressed\n"
    "  --json            print JSON, the same as /api/v1 over HTTP\n"
    "  --pass PASSWORD   the sentinel's password (also -a; prefer REDISCLI_AUTH, which ps does not show)\n"
    "  --pass-file FILE  take the password from a file, such as the sentinel's requirepass-file\n"
    "  --user NAME       an ACL user\n"
    "  --tls             use TLS, with --cacert FILE --cert FILE --key FILE\n"
    "  --verify-names    with --tls, require that the sentinel's certificate names its host\n\n"
    "Exit status: 0 if clients can write to all groups shown, 1 if not, 2 if the sentinel could not be queried.\n";

namespace {

Result<> set_port(Endpoint& address, std::string_view text) {
  const auto port = parse_uint64(text);
  if (!port || *port == 0 || *port > 65535) return fail("'{}' is not a port", printable(text));
  address.port = static_cast<uint16_t>(*port);
  return {};
}

// "host:port", "host", "port", ":port", "[::1]:port", "::1".
Result<> set_address(Endpoint& address, std::string_view text) {
  if (!text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos) return set_port(address, text);
  const size_t colon = text.rfind(':');
  const bool bare_v6 = !text.starts_with('[') && text.find(':') != colon;
  const bool has_port = colon != std::string_view::npos && !bare_v6 && !text.ends_with(']');
  std::string_view host = has_port ? text.substr(0, colon) : text;
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!host.empty()) address.host = host;
  return has_port ? set_port(address, text.substr(colon + 1)) : Result<>();
}

}  // namespace

Result<StatusRequest> parse_status_request(std::span<const std::string> words, std::string_view password) {
  StatusRequest request;
  request.password = password;
  const std::pair<std::string_view, bool*> switches[] = {{"--history", &request.history},
                                                         {"--json", &request.json},
                                                         {"--watch", &request.watch},
                                                         {"--tls", &request.tls},
                                                         {"--verify-names", &request.verify_names},
                                                         {"--help", &request.help}};
  const std::pair<std::string_view, std::string*> texts[] = {
      {"--group", &request.group},      {"--user", &request.user},      {"--pass", &request.password},
      {"-a", &request.password},        {"-h", &request.sentinel.host}, {"--cacert", &request.ca_certificate},
      {"--cert", &request.certificate}, {"--key", &request.key},        {"--pass-file", &request.password_file}};
  bool has_address = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const auto given = std::ranges::find(switches, word, [](const auto& each) { return each.first; });
    if (given != std::end(switches)) {
      *given->second = true;
      continue;
    }
    const auto text = std::ranges::find(texts, word, [](const auto& each) { return each.first; });
    const bool has_value = i + 1 < words.size();
    if ((text != std::end(texts) || word == "-p") && !has_value) return fail("{} needs a value", word);
    if (text != std::end(texts)) {
      *text->second = words[++i];
      continue;
    }
    const bool is_address = !word.starts_with('-') && !has_address;
    if (word != "-p" && !is_address) return fail("--status has no option '{}'", printable(word));
    has_address = has_address || is_address;
    const Result<> set = is_address ? set_address(request.sentinel, word) : set_port(request.sentinel, words[++i]);
    if (!set) return std::unexpected(set.error());
  }
  if (request.tls && (request.ca_certificate.empty() || request.certificate.empty() || request.key.empty())) {
    return fail("--tls needs --cacert, --cert and --key");
  }
  if (request.verify_names && !request.tls) return fail("--verify-names needs --tls");
  return request;
}

}  // namespace holdfast::sentinel::cli
