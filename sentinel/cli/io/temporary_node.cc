#include "sentinel/cli/io/temporary_node.h"

#include <fcntl.h>
#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <utility>

#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/net/owned_descriptor.h"
#include "common/process/memory_limit.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/interruption.h"
#include "sentinel/cli/restore_plan.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr std::string_view kTemporarySocket = "node.sock", kTemporaryLog = "node.log";
constexpr int kUsualDatabases = 256, kMostDatabases = 100'000;
constexpr size_t kShownLogLines = 4;
constexpr std::string_view kKeysPerScan = "1000";

// With `replicate-settings no`, the archived users cannot lock this command out, but an RDB file still gets them.
constexpr std::pair<const char*, const char*> kTemporaryOptions[] = {
    {"--port", "0"},
    {"--unixsocketperm", "600"},
    {"--loglevel", "warning"},
    {"--save", ""},
    {"--appendonly", "yes"},
    {"--appendfsync", "no"},
    {"--aof-load-truncated", "no"},
    {"--auto-aof-rewrite-percentage", "0"},
    {"--maxmemory", "0"},
    // If the host runs out of memory, the kernel must kill this node, and not a member or an application.
    {"--oom-score-adj", "absolute"},
    {"--oom-score-adj-values", "1000 1000 1000"},
    {"--replicate-settings", "no"},
    {"--site-leave", "yes"},
    {"--enable-debug-command", "yes"},
    {"--proto-max-bulk-len", "1024gb"},
    {"--client-query-buffer-limit", "1024gb"},
};

constexpr std::string_view kOutOfMemoryHint = "This host needs enough memory for the whole dataset.";

}  // namespace

// A container's limit is left out, because its usage includes the page cache of the restore's own files.
Result<> require_host_memory(int64_t member_growth) {
  PosixFileSystem fs;
  const auto available = process::machine_memory(fs, "MemAvailable:"), total = process::machine_memory(fs, "MemTotal:");
  if (!available || !total) return {};
  return check_host_memory(*available + process::machine_memory(fs, "SwapFree:").value_or(0), *total, member_growth);
}

Result<> TemporaryNode::start(int databases) {
  Launch launch{{programs_directory() + "/holdfast-node", "--unixsocket", std::string(kTemporarySocket), "--databases",
                 std::to_string(databases)},
                directory_};
  for (const auto& [name, value] : kTemporaryOptions) launch.arguments.insert(launch.arguments.end(), {name, value});
  launch.own_options = true;
  const std::string log = join_path(directory_, kTemporaryLog);
  const net::OwnedDescriptor output(::open(log.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!output.is_open()) return fail_errno(errno, "Cannot create " + printable(log));
  const auto child = process::start_child(launch, {process::kNoStream, output.get(), output.get()});
  if (!child) return std::unexpected(child.error());
  process_ = *child;
  return {};
}

Result<> TemporaryNode::await_loading(ProgressLine& progress) {
  int status = 0;
  while (::waitpid(process_, &status, WNOHANG) == 0) {
    if (auto paused = pause_for(Millis(20)); !paused) return paused;
    if (auto room = require_host_memory(); !room) return room;
    if (!connection_) {
      auto connected = Pipeline::connect_to_socket(directory_, kTemporarySocket);
      if (!connected) continue;
      connection_.emplace(*std::move(connected));
    }
    CommandBatch questions({"INFO", "persistence"});
    questions.add({"DBSIZE"});
    const auto replies = connection_->exchange(questions, Seconds(0));
    if (!replies) {
      connection_.reset();
    } else if (!is_passing_refusal(replies->back().text)) {
      return {};
    } else if (const std::string_view share = info_value(replies->front().text, "loading_loaded_perc");
               !share.empty()) {
      progress.show(fmt::format("Loading the dataset: {}%", share.substr(0, share.find('.'))));
    }
  }
  process_ = 0;
  connection_.reset();
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
    return fail("The temporary node was killed while it loaded the dataset. {}", kOutOfMemoryHint);
  }
  return fail(
      "Holdfast cannot load the archived data:{}\n--output-aof DIR writes it as an AOF, for the kind of server that it came from.",
      last_log_lines());
}

Result<> TemporaryNode::load(ProgressLine& progress) {
  Result<> loaded;
  for (const int databases : {kUsualDatabases, kMostDatabases}) {
    loaded = start(databases);
    if (loaded) loaded = await_loading(progress);
    if (loaded || !loaded.error().text.contains("databases")) break;
  }
  if (!loaded) return loaded;
  return run({"CONFIG", "SET", "appendonly", "no"});
}

void TemporaryNode::stop() {
  if (process_ == 0) return;
  ::kill(process_, SIGKILL);
  while (::waitpid(process_, nullptr, 0) < 0 && errno == EINTR) {
  }
  process_ = 0;
}

Result<Replies> TemporaryNode::exchange(const CommandBatch& commands) {
  if (!connection_) return fail("The temporary node is not running.");
  if (const auto room = require_host_memory(); !room) return std::unexpected(room.error());
  auto replies = connection_->exchange(commands, Seconds(0));
  if (replies || replies.error().code == EINTR) return replies;
  return fail("The temporary node has failed ({}). {}{}", replies.error().text, kOutOfMemoryHint, last_log_lines());
}

Result<resp::Reply> TemporaryNode::ask(std::initializer_list<std::string_view> command) {
  auto replies = exchange(CommandBatch(command));
  if (!replies) return std::unexpected(replies.error());
  if (!replies->front().is_error()) return std::move(replies->front());
  return fail("The temporary node has refused {}: {}{}", *command.begin(), printable(replies->front().text),
              last_log_lines());
}

Result<> TemporaryNode::run(std::initializer_list<std::string_view> command) {
  const auto reply = ask(command);
  return reply ? Result<>() : std::unexpected(reply.error());
}

Result<std::vector<int>> TemporaryNode::databases() {
  const auto info = ask({"INFO", "keyspace"});
  if (!info) return std::unexpected(info.error());
  return databases_in(info->text);
}

Result<> TemporaryNode::scan(int database, std::span<const std::string> patterns, const KeysVisitor& visit) {
  if (auto selected = run({"SELECT", std::to_string(database)}); !selected) return selected;
  std::string cursor = "0";
  do {
    if (auto going = check_interruption(); !going) return going;
    auto page = ask({"SCAN", cursor, "MATCH", scan_pattern(patterns), "COUNT", kKeysPerScan});
    if (!page) return std::unexpected(page.error());
    cursor = page->items.at(0).text;
    Replies& keys = page->items.at(1).items;
    std::erase_if(keys, [&](const resp::Reply& key) { return !is_selected(patterns, key.text); });
    if (auto visited = visit(keys); !visited) return visited;
  } while (cursor != "0");
  return {};
}

std::string TemporaryNode::last_log_lines() const {
  PosixFileSystem fs;
  const std::string log = read_whole_file(fs, join_path(directory_, kTemporaryLog)).value_or("");
  std::vector<std::string_view> lines = split(log, '\n');
  // Advice on the node's configuration does not apply to this one.
  std::erase_if(lines, [](std::string_view line) {
    return line.empty() || line.contains("'redis-version ") || line.contains("no config file specified");
  });
  std::string text;
  for (std::string_view line : std::span(lines).last(std::min(lines.size(), kShownLogLines))) {
    if (const size_t level = line.find(" # "); level != std::string_view::npos) line.remove_prefix(level + 3);
    text += "\n  " + shortened(printable(line), 1000);
  }
  return text;
}

}  // namespace holdfast::sentinel::cli
