#include "common/handlers/tracking_commands.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/session/client_tracking.h"

namespace holdfast::server {

namespace {

using Mode = ClientTracking::Mode;

// The words of CLIENT TRACKING behind ON or OFF.
struct Options {
  std::optional<uint64_t> redirect;
  std::vector<std::string_view> prefixes;
  bool broadcast = false, opt_in = false, opt_out = false, no_loop = false;

  Mode mode() const {
    return broadcast ? Mode::broadcast : opt_in ? Mode::opt_in : opt_out ? Mode::opt_out : Mode::every_read;
  }
};

// Returns nullopt after an error reply.
std::optional<Options> read_options(CommandContext& context) {
  Options options;
  const auto& args = context.args;
  const auto failed = [&](std::string_view error) { return context.reply.error(error), std::nullopt; };
  for (size_t i = 3; i < args.size(); ++i) {
    const bool last = i + 1 == args.size();
    if (iequals(args[i], "REDIRECT") && !last) {
      if (options.redirect) return failed("ERR A client can only redirect to a single other client");
      const auto id = parse_int64(args[++i]);
      if (!id) return failed("ERR value is not an integer or out of range");
      if (*id <= 0 || context.server.find_by_client_id(static_cast<uint64_t>(*id)) == nullptr) {
        return failed("ERR The client ID you want redirect to does not exist");
      }
      options.redirect = static_cast<uint64_t>(*id);
    } else if (iequals(args[i], "PREFIX") && !last) {
      options.prefixes.push_back(args[++i]);
    } else if (iequals(args[i], "BCAST")) {
      options.broadcast = true;
    } else if (iequals(args[i], "OPTIN")) {
      options.opt_in = true;
    } else if (iequals(args[i], "OPTOUT")) {
      options.opt_out = true;
    } else if (iequals(args[i], "NOLOOP")) {
      options.no_loop = true;
    } else {
      return failed("ERR syntax error");
    }
  }
  return options;
}

// Returns why the client cannot have these options, given the ones that it has.
std::optional<std::string> conflict(const Options& options, const ClientTracking* present) {
  if (!options.prefixes.empty() && !options.broadcast) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (present != nullptr && (present->mode == Mode::broadcast) != options.broadcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  if (options.broadcast && (options.opt_in || options.opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (options.opt_in && options.opt_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if (present != nullptr &&
      ((present->mode == Mode::opt_out && options.opt_in) || (present->mode == Mode::opt_in && options.opt_out))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  return std::nullopt;
}

bool overlap(std::string_view a, std::string_view b) { return a.starts_with(b) || b.starts_with(a); }

std::string overlap_error(std::string_view prefix, std::string_view kind, std::string_view other) {
  return fmt::format("ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client must not overlap.",
                     prefix, kind, other);
}

// Returns the error if a key could have two of the client's prefixes. In order, each prefix only needs to be compared
// with its neighbours: whatever lies between two that overlap overlaps as well. Only the empty prefix may stand beside
// others, if it came by itself.
std::optional<std::string> overlapping(const Options& options, const ClientTracking* present) {
  std::vector<std::pair<std::string_view, size_t>> sorted;
  for (const std::string_view prefix : options.prefixes) sorted.emplace_back(prefix, sorted.size());
  std::ranges::sort(sorted);
  for (size_t i = 0; i < sorted.size(); ++i) {
    const std::string_view prefix = sorted[i].first;
    if (present != nullptr) {
      if (present->prefixes.contains("")) return overlap_error(prefix, "an existing", "");
      const auto next = present->prefixes.lower_bound(prefix);
      if (next != present->prefixes.end() && overlap(*next, prefix)) return overlap_error(prefix, "an existing", *next);
      if (next != present->prefixes.begin() && overlap(*std::prev(next), prefix)) {
        return overlap_error(prefix, "an existing", *std::prev(next));
      }
    }
    if (i == 0 || !overlap(sorted[i - 1].first, prefix)) continue;
    const auto [first, second] =
        std::minmax(sorted[i - 1], sorted[i], [](const auto& a, const auto& b) { return a.second < b.second; });
    return overlap_error(first.first, "another provided", second.first);
  }
  return std::nullopt;
}

void add_prefix(ClientTracking& tracking, std::string_view prefix) {
  if (tracking.prefixes.emplace(prefix).second) tracking.prefix_bytes += 64 + prefix.size();
}

}  // namespace

void client_tracking_command(CommandContext& context) {
  Session& session = context.session;
  const bool on = iequals(context.args[2], "ON");
  const auto options = read_options(context);
  if (!options) return;
  if (!on && !iequals(context.args[2], "OFF")) return context.reply.error("ERR syntax error");
  if (!on) {
    end_tracking(context.server, session);
    return context.reply.ok();
  }
  if (const auto error = conflict(*options, session.tracking.get())) return context.reply.error(*error);
  if (const auto error = overlapping(*options, session.tracking.get())) return context.reply.error(*error);
  if (session.tracking == nullptr) session.tracking = std::make_shared<ClientTracking>();
  ClientTracking& tracking = *session.tracking;
  tracking.mode = options->mode();
  tracking.no_loop = options->no_loop;
  tracking.said_caching = tracking.redirect_broken = false;
  tracking.redirect = options->redirect.value_or(0);
  for (const std::string_view prefix : options->prefixes) add_prefix(tracking, prefix);
  if (options->broadcast && options->prefixes.empty()) add_prefix(tracking, "");
  context.server.handler().tracking_set(session);
  context.reply.ok();
}

void end_tracking(Server& server, Session& session) {
  if (session.tracking == nullptr) return;
  server.handler().tracking_ends(session);
  session.tracking = nullptr;
}

void client_caching_command(CommandContext& context) {
  ClientTracking* tracking = context.session.tracking.get();
  if (tracking == nullptr) {
    return context.reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
  }
  const bool yes = iequals(context.args[2], "YES");
  if (!yes && !iequals(context.args[2], "NO")) return context.reply.error("ERR syntax error");
  if (yes && tracking->mode != Mode::opt_in) {
    return context.reply.error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && tracking->mode != Mode::opt_out) {
    return context.reply.error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  tracking->said_caching = true;
  context.reply.ok();
}

void client_getredir_command(CommandContext& context) {
  const ClientTracking* tracking = context.session.tracking.get();
  context.reply.integer(tracking == nullptr ? -1 : static_cast<int64_t>(tracking->redirect));
}

void client_trackinginfo_command(CommandContext& context) {
  const ClientTracking* tracking = context.session.tracking.get();
  std::vector<std::string_view> flags{tracking == nullptr ? "off" : "on"};
  if (tracking != nullptr) {
    const Mode mode = tracking->mode;
    if (mode == Mode::broadcast) flags.push_back("bcast");
    if (mode == Mode::opt_in) flags.push_back("optin");
    if (mode == Mode::opt_out) flags.push_back("optout");
    if (tracking->said_caching) flags.push_back(mode == Mode::opt_in ? "caching-yes" : "caching-no");
    if (tracking->no_loop) flags.push_back("noloop");
    if (tracking->redirect_broken) flags.push_back("broken_redirect");
  }
  auto& reply = context.reply;
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const std::string_view flag : flags) reply.bulk(flag);
  reply.bulk("redirect");
  client_getredir_command(context);
  reply.bulk("prefixes");
  reply.array(tracking == nullptr ? 0 : tracking->prefixes.size());
  if (tracking != nullptr) {
    for (const std::string& prefix : tracking->prefixes) reply.bulk(prefix);
  }
}

}  // namespace holdfast::server
