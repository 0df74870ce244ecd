#include "node/io/persistence/dataset_restorer.h"
#include "node/formats/primitives/rdb_decoder.h"
#include "node/formats/primitives/rdb_format.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "node/cluster/slots/slot.h"
#include "node/engine/admission.h"
#include "node/engine/blocking.h"
#include "node/engine/cluster_control.h"
#include "node/engine/commit_gate.h"
#include "node/engine/evictor.h"
#include "node/engine/libraries.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"
#include "node/engine/site_control.h"
#include "node/engine/site_replay.h"
#include "node/formats/sites/saved_site.h"
#include "node/io/persistence/counted_source.h"
#include "node/persistence/dataset_size.h"
#include "node/transactions/watch_table.h"

namespace holdfast::node {

namespace {

// The reader's errors are those of a Redis that exits, but this node continues.
std::string_view restore_failure(std::string_view text) {
  if (text == RdbDecoder::kShortRead) return "it is truncated or damaged";
  if (text.starts_with("FATAL: Data file was created"))
    return "it has more databases than this node. Raise `databases`";
  return text.substr(0, text.rfind(". Aborting now."));
}

// The estimate and the node's overhead vary a little. A cache is always full, and must be able to restore its own backup
// even if its collections are laid out less tightly after a load.
Result<> check_memory(Node& node, uint64_t needed) {
  const EvictionPolicy policy = node.config().eviction_policy;
  const uint64_t tolerance_percent = policy == EvictionPolicy::noeviction || only_volatile(policy) ? 5 : 20;
  const uint64_t limit = node.config().max_memory_bytes;
  const MemoryLoad load = node.evictor().memory_load();
  uint64_t replaced = load.not_counted;
  for (int db = 0; db < node.keys().database_count(); ++db) replaced += node.keys().memory_bytes(db);
  const uint64_t total = needed + load.used - std::min(load.used, replaced);
  if (limit == 0 || total <= limit || total - limit <= limit / 100 * tolerance_percent) return {};
  return fail(
      "OOM The file does not fit into maxmemory, so nothing was restored. Raise maxmemory to more than {}mb on every node",
      (total >> 20) + 1);
}

// A restore is refused whenever a write would be refused or delayed, except for reasons that go with the present data.
// During a site sync, the sync itself is why clients get LOADING.
bool allows_restore(WriteStatus status, bool syncs_site) {
  return status.accepted_but_for(Obstacle::memory, Obstacle::site_limit, Obstacle::site_name, Obstacle::site_wait,
                                 Obstacle::loading) &&
         (syncs_site || !status.has(Obstacle::loading));
}

Result<std::string> adopt_saved_state(std::string_view saved, std::string_view name) {
  auto state = parse_site_state(saved);
  if (state) state = sites::adopt_state(std::move(*state), name);
  if (!state) return fail("ERR The snapshot cannot be installed: {}", state.error().text);
  return save_site_state(*state);
}

}  // namespace

Result<> DatasetRestorer::begin(std::string_view file, bool detach, Done done) {
  return start(open(file), detach ? Purpose::detach : Purpose::restore, std::move(done));
}

Result<> DatasetRestorer::begin_site_sync(const std::string& path, Done done) {
  return start(open_file(path, 0), Purpose::site_sync, std::move(done));
}

Result<> DatasetRestorer::start(Result<Job> job, Purpose purpose, Done done) {
  if (job_) return fail("ERR Another DATASET RESTORE is in progress");
  if (auto ready = check_node(purpose); !ready) return ready;
  if (!job) return std::unexpected(job.error());
  job_ = std::move(*job);
  job_->done = std::move(done);
  job_->purpose = purpose;
  log::notice("{}: checking {}", job_->title(), job_->name);
  tick();
  return {};
}

// The error for a path outside `dir` does not depend on what is there.
Result<DatasetRestorer::Job> DatasetRestorer::open(std::string_view file) const {
  const std::string& directory = context_.options.dir;
  const std::string root = context_.files.real_path(directory).value_or(directory);
  const auto path = context_.files.real_path(join_path(directory, file));
  if (file.contains('\0') || !path || !path->starts_with(root.ends_with('/') ? root : root + '/')) {
    return fail("ERR The file must be in the node's `dir` or in a directory below it. Copy it there first");
  }
  return open_file(*path, O_NOFOLLOW);
}

Result<DatasetRestorer::Job> DatasetRestorer::open_file(const std::string& path, int flags) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | flags);  // it may be a FIFO
  if (descriptor < 0) return fail("ERR Can't open the file: {}", std::strerror(errno));
  const std::shared_ptr<const int> owner(new int(descriptor), [](const int* open) {
    ::close(*open);
    delete open;
  });
  struct stat status{};
  if (::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) return fail("ERR That is not a regular file");
  return Job{.name = path, .descriptor = owner, .bytes = static_cast<uint64_t>(status.st_size), .done = {}};
}

Result<> DatasetRestorer::check_node(Purpose purpose) const {
  Node& node = *context_.node;
  if (node.is_replica()) return fail("READONLY DATASET RESTORE works only at the primary");
  if (purpose == Purpose::restore && node.site().configured) {
    return fail(
        "ERR This node belongs to a site, and a backup cannot be merged with the other sites. To replace the data of all "
        "sites, run DATASET RESTORE <file> DETACH here, and then SITE JOIN {} at every other site",
        context_.options.site.name);
  }
  if (purpose != Purpose::restore && !node.site().configured) {
    return fail("ERR This node has no site-name, so nothing was restored. DETACH is only for sites");
  }
  const WriteStatus status = node.admission().write_status();
  if (status.has(Obstacle::disk)) return fail("{}", node.persistence().write_refusal().value_or("MISCONF"));
  if (node.loading() || !allows_restore(status, purpose == Purpose::site_sync)) {
    return fail("TRYAGAIN This primary does not accept writes at the moment, so nothing was restored");
  }
  const ClusterControl* cluster = node.cluster();
  if (cluster != nullptr && !(cluster->table().migrating().empty() && cluster->table().importing().empty())) {
    return fail("TRYAGAIN A slot of this node is migrating, so nothing was restored. Finish the migration first");
  }
  return {};
}

DatasetLoader::KeyFilter DatasetRestorer::own_keys() const {
  const ClusterControl* cluster = context_.node->cluster();
  if (cluster == nullptr) return nullptr;
  return [cluster](std::string_view key) {
    return cluster->table().owner(cluster::slot_of(key)) == &cluster->table().myself();
  };
}

Result<> DatasetRestorer::check_file() {
  uint64_t own = 0;
  DatasetLoader::KeyFilter count;
  if (const auto is_own = own_keys()) count = [&own, is_own](std::string_view key) { return is_own(key) && ++own > 0; };
  DatasetSize size(context_.clock.wall_now());
  const bool limited = context_.node->config().max_memory_bytes != 0 && !job_->syncs_site();
  const auto file = loader_.check_rdb(job_->path(), [] { return true; }, count, limited ? &size : nullptr);
  if (!file)
    return fail("ERR The file cannot be loaded, so nothing was restored: {}", restore_failure(file.error().text));
  if (file->aof_base && file->bytes < job_->bytes)
    return fail("ERR That is an AOF, and only RDB files can be restored");
  if (count && own == 0 && file->keys_loaded > 0) {
    return fail(
        "ERR None of the file's {} keys is in this node's slots, so nothing was restored. Is it another shard's?",
        file->keys_loaded);
  }
  uint64_t needed = size.bytes();
  // The estimate is for uncompressed values. The node that wrote the file knew how far they shrink.
  const auto used = file->aux.find(std::string(rdb::kAuxUsedMemory));
  if (context_.options.value_compression && used != file->aux.end()) {
    const uint64_t all = parse_uint64(used->second).value_or(UINT64_MAX);
    needed = std::min(needed, all - std::min<uint64_t>(all, context_.node->process().facts().startup_bytes));
  }
  if (job_->syncs_site()) {
    auto adopted = adopt_saved_state(file->parts.site_state, context_.options.site.name);
    if (!adopted) return std::unexpected(adopted.error());
    job_->site_state = std::move(*adopted);
  } else if (auto fits = check_memory(*context_.node, needed); !fits) {
    return fits;
  }
  const auto space = context_.files.space(context_.options.dir);
  if (persistent() && space && space->available + context_.kept_data.facts().bytes < job_->bytes) {
    return fail("ERR The disk has no room to save the restored data, so nothing was restored. Free {} MB",
                (job_->bytes >> 20) + 1);
  }
  return {};
}

// A load runs the event loop, so it starts from a handler of its own.
void DatasetRestorer::tick() {
  if (job_) boost::asio::post(context_.io.get_executor(), [this] { advance(); });
}

void DatasetRestorer::advance() {
  Node& node = *context_.node;
  if (!job_ || context_.io.stopped() || node.in_transaction() || !node.admission().busy().empty()) return;
  switch (job_->stage) {
    case Stage::waiting: {
      job_->stage = Stage::checking;
      Result<> ready = check_node(job_->purpose);
      if (ready) ready = check_file();
      if (ready) ready = check_node(job_->purpose);  // clients were served meanwhile
      return ready ? keep() : finish(ready);
    }
    case Stage::checking:
    case Stage::loading:
      return;  // this call is nested in the load
    case Stage::keeping:
      if (job_->kept) load();
      return;
    case Stage::saving:
      if (context_.snapshots->running()) return;
      return saved(aof_.enabled() ? !aof_.file().lacks_base()
                                  : rdb_.stats().last_background_ok && node.keys().dirty() == 0);
    case Stage::committing:
      if (node.is_replica()) {
        return finish(
            fail("ERR This node was replaced as the primary, so the restore may be lost. Check the new primary"));
      }
      if (job_->syncs_site() || committed_()) finish(Result<>(job_->outcome));
      return;
  }
}

void DatasetRestorer::keep() {
  Node& node = *context_.node;
  job_->stage = Stage::keeping;
  node.blocking().end_all();
  hold_clients();
  if (node.site().configured) node.site().control->stop();
  const uint64_t keys = total_keys(node.keys());
  if (keys == 0 && (job_->syncs_site() || node.libraries().codes().empty())) {
    job_->kept.emplace();
    return tick();
  }
  const KeptData::Piece piece{
      .kind = "replaced",
      .label = fmt::format("{}-{}.rdb", job_->syncs_site() ? "site" : "restore", to_unix_ms(context_.clock.wall_now())),
      .reason = fmt::format("{} replaces {} keys", job_->syncs_site() ? "a site sync" : job_->title(), keys)};
  rdb_.keep_dataset(piece, [this](const RdbSaver::Kept& kept) {
    job_->kept = kept;
    tick();
  });
}

void DatasetRestorer::load() {
  Node& node = *context_.node;
  if (const RdbSaver::Kept kept = *job_->kept; !kept.path || kept.interrupted || node.is_replica()) {
    release_clients();
    if (kept.path) return finish(fail("TRYAGAIN The restore was interrupted, and nothing was restored"));
    return finish(fail(
        "ERR The present data cannot be kept, so nothing was restored: {}. Set kept-data-max-files to 0 to restore anyway",
        kept.path.error().text));
  }
  job_->stage = Stage::loading;
  context_.snapshots->end_now();
  aof_.suspend();
  rdb_.dataset_replaced();
  // The branch begins between the two datasets. The old AOF must not name it, and the new data must never be offered
  // under the old history, even if this node is demoted during the load.
  node.role_control().data_replaced();
  node.keys().flush(-1, Keyspace::Free::lazily);  // a primary that stalls to free a large dataset would be failed over
  // Reads must not show the new data before it is committed.
  if (CommitGate& gate = node.commit_gate(); gate.waits_for(CommitGate::Requirement::voters)) gate.feed({});
  const auto loaded = load_file();
  if (context_.io.stopped()) return;
  if (loaded) {
    log::warning("{}: the dataset is now the {} keys of {}", job_->title(), total_keys(node.keys()), job_->name);
  } else {
    job_->outcome = fail("ERR The file cannot be loaded: {}", restore_failure(loaded.error().text));
    load_kept_data();
    if (context_.io.stopped()) return;
  }
  // A transaction that watches a key which did not exist before must fail too.
  for (int db = 0; db < node.keys().database_count(); ++db) node.watches().before_flush(db);
  hold_clients();
  save();
}

Result<> DatasetRestorer::load_file() {
  using Expired = DatasetLoader::Expired;
  const auto loaded = job_->syncs_site()
                          ? loader_.load_rdb(job_->path(), Expired::keep, LoadKind::site_sync)
                          : loader_.load_rdb(job_->path(), Expired::drop, LoadKind::restore, {}, own_keys());
  if (!loaded) return std::unexpected(loaded.error());
  const SiteParts& site = context_.node->site();
  if (job_->syncs_site()) site.replay->load(job_->site_state);
  if (job_->purpose == Purpose::detach) site.control->detach();
  return {};
}

// The check misses a few faults, such as a key that occurs twice or a read error.
void DatasetRestorer::load_kept_data() {
  Keyspace& keys = context_.node->keys();
  const std::string& path = *job_->kept->path;
  keys.flush(-1, Keyspace::Free::lazily);
  const bool back = !path.empty() && loader_.load_rdb(path, DatasetLoader::Expired::keep);
  if (!back) {
    keys.flush(-1, Keyspace::Free::lazily);
    clear_parts(*context_.node);
  }
  job_->outcome = fail("{}. {}", job_->outcome.error().text,
                       back ? "The previous data has been loaded again" : "The dataset is empty now");
}

void DatasetRestorer::save() {
  Keyspace& keys = context_.node->keys();
  job_->stage = Stage::saving;
  keys.set_dirty(static_cast<int64_t>(total_keys(keys)) + 1);
  aof_.resume();
  if (!persistent()) return saved(true);
  if (!(aof_.enabled() ? aof_.background_rewrite() : rdb_.background_save(false))) saved(false);
}

void DatasetRestorer::saved(bool ok) {
  if (!ok && job_->outcome) {
    job_->outcome = fail(
        "ERR The data was restored but could not be saved, so a crash may undo the restore. The node keeps trying; see "
        "the server log");
  }
  job_->stage = Stage::committing;
  on_saved_();
  release_clients();
  tick();
}

void DatasetRestorer::hold_clients() {
  context_.node->set_loading(LoadingState{.started = context_.clock.wall_now(), .total_bytes = job_->bytes});
}

void DatasetRestorer::release_clients() {
  context_.node->set_loading(std::nullopt);
  context_.node->server().go_on_after_hold();
}

void DatasetRestorer::finish(const Result<>& outcome) {
  const Job job = *std::exchange(job_, std::nullopt);
  if (!outcome) log::warning("{} of {} failed: {}", job.title(), job.name, outcome.error().text);
  job.done(outcome);
}

}  // namespace holdfast::node
