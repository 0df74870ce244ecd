#include "node/io/persistence/file_claims.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/log/log.h"
#include "node/formats/aof/aof_manifest.h"
#include "node/io/persistence/state_adoption.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kOwnersFile = "file-owners";
constexpr std::array kClaimedFiles{FileOwner::rdb, FileOwner::aof, FileOwner::nodes};

FileOwners parse_owners(std::string_view text) {
  FileOwners owners;
  for (const std::string_view line : config::split_lines(text)) {
    const config::Words words = config::split_line(line).value_or(config::Words());
    if (words.size() < 8) continue;
    const auto port = [&](size_t at) { return static_cast<uint16_t>(parse_uint64(words[at]).value_or(0)); };
    owners.push_back({port(0), words[1], words[2], {words[3], words[4], words[5]}, port(6), words[7] == "yes"});
  }
  return owners;
}

std::string text_of_owners(const FileOwners& owners) {
  std::string text =
      "# port, config file, directory, dbfilename, appenddirname, cluster-config-file, primary's port, found files\n";
  for (const FileOwner& owner : owners) {
    config::Words words{std::to_string(owner.port), owner.config_file, owner.directory};
    words.append_range(owner.names);
    words.push_back(std::to_string(owner.primary_port));
    words.emplace_back(owner.found_files ? "yes" : "no");
    text += config::write_line(words) + '\n';
  }
  return text;
}

// Other loopback addresses stand for other hosts, whose primary may use the port that this node had before.
std::optional<uint16_t> local_primary_port(const NodeOptions& options) {
  if (!options.replicaof) return std::nullopt;
  const std::string& host = options.replicaof->host;
  const bool local = iequals(host, "localhost") || host == "::1" || host == "127.0.0.1";
  return local ? std::optional(options.replicaof->port) : std::nullopt;
}

// Copies a file, or a directory of files. A crash leaves either all of the copy or none.
Result<> copy_durably(FileSystem& fs, const std::string& from, const std::string& to) {
  const std::string temporary = to + ".copying";
  std::error_code error;
  std::filesystem::remove_all(temporary, error);
  std::filesystem::copy(from, temporary, std::filesystem::copy_options::recursive, error);
  if (error) return fail("{}", error.message());
  const auto names = fs.list(temporary);  // This fails for a file.
  for (const std::string& name : names.value_or(std::vector<std::string>{""})) {
    const std::string path = names ? join_path(temporary, name) : temporary;
    const auto synced = fs.open(path, FileSystem::Mode::read).and_then([](const auto& file) { return file->sync(); });
    if (!synced) return synced;
  }
  if (auto synced = names ? fs.sync_directory(temporary) : Result<>(); !synced) return synced;
  return fs.rename(temporary, to).and_then([&] { return fs.sync_directory(directory_of(to)); });
}

}  // namespace

FileClaims::FileClaims(FileSystem& fs, NodeOptions& options, const config::Registry& registry,
                       const config::Sources& sources, const std::string& config_file)
    : fs_(fs),
      options_(options),
      self_{options.announced_port(), std::filesystem::path(config_file).lexically_normal(), options.dir},
      claims_{{{"dbfilename", options.dbfilename, NodeOptions().dbfilename},
               {"appenddirname", options.appenddirname, NodeOptions().appenddirname},
               {"cluster-config-file", options.cluster.config_file, ClusterOptions().config_file}}} {
  if (options.replicaof) self_.primary_port = options.replicaof->port;
  for (const config::Directive& line : config::read_directives(sources, registry, fs).directives) {
    for (Claim& claim : claims_) {
      if (line.name == claim.option) claim.chosen.clear();
    }
    if (line.name == "appendfilename") claims_[FileOwner::aof].chosen.clear();
  }
}

Result<> FileClaims::start() {
  std::vector<FileOwner::File> files;
  if (options_.cluster.enabled) files.push_back(FileOwner::nodes);
  if (options_.appendonly) files.push_back(FileOwner::aof);
  if (!options_.save.empty() && !options_.dbfilename.empty()) files.push_back(FileOwner::rdb);
  return claim_all(files);
}

void FileClaims::preview() {
  const auto turn = lock_directory(options_.dir);
  choose_names(read_whole_file(fs_, join_path(options_.dir, kOwnersFile)).value_or(""));
}

Result<> FileClaims::claim(FileOwner::File file) {
  return claims_[file].path == path_to_lock(file, claims_[file].name) ? Result<>() : claim_all({file});
}

bool FileClaims::has_chosen(std::string_view option) const {
  return std::ranges::any_of(claims_, [&](const Claim& claim) { return claim.option == option && claim.is_chosen(); });
}

std::string FileClaims::path_to_lock(FileOwner::File file, const std::string& name) const {
  const std::string path = join_path(options_.dir, name), real = fs_.real_path(path).value_or(path);
  return file == FileOwner::aof ? aof_claim(real, options_.appendfilename) : real;
}

// Takes over the names of this node's earlier process, except for those that the user has replaced since.
void FileClaims::identify(FileOwners& owners) {
  for (FileOwner& owner : owners) {
    owner.config_file_exists = !owner.config_file.empty() && fs_.exists(owner.config_file);
    owner.running = std::ranges::any_of(kClaimedFiles, [&](FileOwner::File file) {
      if (owner.names[file].empty()) return false;
      const auto lock = NameLock::take(path_to_lock(file, owner.names[file]), "a node that is starting");
      return !lock && lock.error().code == NameLock::kTaken;
    });
  }
  const auto own = find_own_entry(owners, self_, local_primary_port(options_));
  is_new_ = !own;
  if (!own) return;
  self_.found_files = owners[*own].port != self_.port;
  for (const FileOwner::File file : kClaimedFiles) {
    const std::string& name = owners[*own].names[file];
    if (claims_[file].is_chosen() || claims_[file].name == name) self_.names[file] = name;
  }
  owners.erase(owners.begin() + static_cast<std::ptrdiff_t>(*own));
}

// Returns the other nodes of the directory.
FileOwners FileClaims::choose_names(std::string_view stored) {
  FileOwners others = parse_owners(stored);
  if (!std::exchange(identified_, true)) identify(others);
  std::erase_if(others, [&](const auto& it) { return it.port == self_.port && it.config_file == self_.config_file; });
  for (const FileOwner::File file : kClaimedFiles) {
    Claim& claim = claims_[file];
    const std::string own = own_file_name(self_, others, file, claim.usual);
    if (!claim.path.empty() || !claim.is_chosen() || claim.name == own) continue;
    claim.name = claim.chosen = own;
    log::warning(
        "This node uses {1}, because {0} belongs to another node in this directory (see {2}). To use {0}, set `{3}`.",
        claim.usual, own, kOwnersFile, claim.option);
  }
  return others;
}

Result<> FileClaims::claim_all(const std::vector<FileOwner::File>& files) {
  const auto turn = lock_directory(options_.dir);
  const std::string path = join_path(options_.dir, kOwnersFile);
  const auto stored = fs_.exists(path) ? read_whole_file(fs_, path) : std::string();
  if (!stored) return std::unexpected(stored.error());
  const bool starts = !identified_;
  FileOwners owners = choose_names(*stored);
  for (const FileOwner::File file : {FileOwner::rdb, FileOwner::aof}) {
    if (auto begun = starts && is_new_ ? begin_beside(owners, file) : Result<>(); !begun) return begun;
  }
  for (const FileOwner::File file : files) {
    // A replica that starts before its primary leaves the usual name to it, because that is where operators put a backup.
    const bool has_no_name = claims_[file].is_chosen() && self_.names[file].empty();
    if (starts && file == FileOwner::rdb && has_no_name && owners.empty() && local_primary_port(options_)) continue;
    if (auto locked = lock(file); !locked) return locked;
    // The user may have written a default name, which the other nodes must then avoid too.
    const Claim& claim = claims_[file];
    const bool is_own = claim.is_chosen() || claim.name == own_file_name(self_, owners, file, claim.usual);
    if (is_own && (file != FileOwner::aof || options_.appendfilename == AofNames().filename))
      self_.names[file] = claim.name;
  }
  if (stored->empty() && std::ranges::all_of(self_.names, &std::string::empty)) return {};
  owners.insert(std::ranges::upper_bound(owners, self_.port, {}, &FileOwner::port), self_);
  const std::string text = text_of_owners(owners);
  if (const auto written = text == *stored ? Result<>() : atomic_replace(fs_, path, text); !written) {
    log::notice("Can't write {}, so a new node could take this one's files while it is stopped: {}", kOwnersFile,
                written.error().text);
  }
  return {};
}

// A new node must not start empty beside data that may be its own.
Result<> FileClaims::begin_beside(const FileOwners& others, FileOwner::File file) {
  const Claim& claim = claims_[file];
  const std::string from = join_path(options_.dir, claim.usual), to = join_path(options_.dir, claim.name);
  if (from == to && fs_.exists(from)) self_.found_files = true;
  if (!claim.is_chosen() || fs_.exists(to)) return {};
  if (!fs_.exists(from) || !needs_copy(self_, others, file, claim.usual)) {
    if (options_.replicaof || (file == FileOwner::aof && !options_.appendonly)) return {};
    const auto stopped = std::ranges::find_if(others, [&](const FileOwner& other) {
      return !other.running && !other.names[file].empty() && fs_.exists(join_path(options_.dir, other.names[file]));
    });
    if (stopped == others.end()) return {};
    return fail(
        "{} belongs to a node with another config file and port ({}), which is not running. If this is the same node, change "
        "that port in {}. If it is a new one, start the other first, or give this one a `dir` or `{}` of its own",
        join_path(options_.dir, stopped->names[file]), stopped->port, join_path(options_.dir, kOwnersFile),
        claim.option);
  }
  log::warning("This node starts with a copy of {}, because another node has started first and found that data.",
               claim.usual);
  const auto copied = copy_durably(fs_, from, to);
  return copied ? copied : fail("Can't copy {} to {}: {}", from, to, copied.error().text);
}

Result<> FileClaims::lock(FileOwner::File file) {
  Claim& claim = claims_[file];
  const std::string path = path_to_lock(file, claim.name), what = join_path(options_.dir, claim.name);
  const std::string owner = options_.port != 0 ? fmt::format("pid {}, port {}", ::getpid(), options_.port)
                                               : fmt::format("pid {}, socket {}", ::getpid(), options_.unixsocket);
  std::unique_ptr<NameLock> next;
  const auto ours = std::ranges::find_if(old_, [&](const auto& lock) { return lock->path() == path; });
  if (ours != old_.end()) {
    next = std::move(*ours);
    old_.erase(ours);
  } else if (auto lock = NameLock::take(path, owner)) {
    next = std::move(*lock);
  } else if (lock.error().code == NameLock::kTaken) {
    return fail("{} belongs to another node that is running ({}). Give this one a `dir` or `{}` of its own", what,
                lock.error().text, claim.option);
  } else {
    log::notice("Can't lock {}, so another node could use the same files unnoticed: {}", what, lock.error().text);
  }
  if (claim.lock) old_.push_back(std::move(claim.lock));
  claim.lock = std::move(next);
  claim.path = path;
  return {};
}

}  // namespace holdfast::node
