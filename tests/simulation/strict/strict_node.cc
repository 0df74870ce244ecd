#include "tests/simulation/strict/strict_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/strict/strict_world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kTick{20};
constexpr Seconds kDrain{2};
constexpr Seconds kAckPeriod{1};

sentinel::Reply error_of(const Error& error) { return sentinel::Reply::error(error.text); }

}  // namespace

// --- The process.

void StrictNode::start() {
  mark_started();
  stalled_until = Instant{};
  run_id = RunId::random(world_.random());
  restore_role();
  log.resize(std::min(log.size(), synced_));
  offset = log.size();
  attached_.clear();
  note_replicas();
  waiting_.clear();
  list_.reset();
  drained_until_.reset();
  synced_from_.reset();
  link_ = 0;
  linked_ = link_up = false;
  link_down_since = world_.now();
  if (is_primary) begin_history(world_.random(), world_.now());
  auto kept = file_ ? file_->at(length()) : std::nullopt;
  plant_at_start(kept);
  if (!kept && last_list_ && world_.makes(Mistake::stays_primary)) {
    promise_.emplace(last_promise_, Role::primary);
    list_.emplace(last_list_->record(), last_promise_.copy, length(), false, world_.now());
  } else if (kept) {
    if (file_) marks_ = *file_;
    const bool waits = is_primary || (late_order_ && world_.makes(Mistake::is_promoted_for_what_it_had));
    promise_.emplace(*kept, waits ? Role::fenced : Role::following);
  } else {
    file_.reset();
    marks_ = {};
    promise_.emplace(node::EpochPromise::Kept{.copy = RunId::random(world_.random())},
                     is_primary ? Role::starting : Role::following);
  }
  world_.invariants().check_copy(*this);
  if (const auto order = std::exchange(late_order_, std::nullopt)) obey(*order);
  save_role();
  tick();
}

void StrictNode::plant_at_start(std::optional<node::EpochPromise::Kept>& kept) const {
  if (kept && world_.makes(Mistake::forgets_its_promise)) kept->promised = kept->marked;
  if (kept && world_.makes(Mistake::is_promoted_twice)) kept->accepted = 0;
  if (!kept && world_.makes(Mistake::keeps_its_id) && !last_promise_.copy.is_zero()) {
    kept = {.copy = last_promise_.copy, .promised = last_promise_.promised};
  }
}

void StrictNode::crash(Crash how) {
  if (!up) return;
  if (how == Crash::killed && logs) synced_ = log.size();  // the kernel has it
  if (!logs) synced_ = 0;
  mark_crashed();
  last_promise_ = promise_->kept();
  last_list_.reset();
  if (list_) last_list_.emplace(*list_);
  promise_.reset();
  list_.reset();
}

void StrictNode::tick() {
  after(world_.events(), kTick, [this] {
    look();
    if (!is_primary && promise_->role() != Role::fenced) {
      if (link_ == 0 || !linked_) {
        greet();
      } else if (world_.chance(0.02)) {
        if (StrictNode* primary = world_.node_at(follows)) acknowledge(*primary);
      }
    }
    for (auto& [replica, attachment] : attached_) {
      if (attachment.has < length() || !attachment.up) feed(replica);  // what was lost on the way comes again
    }
    tick();
  });
}

// --- The copy.

void StrictNode::append(uint64_t entry) {
  log.push_back(entry);
  offset = log.size();
  if ((entry & kMarker) != 0) {
    promise_->marked(entry & ~kMarker);
    marks_.mark({entry & ~kMarker, length()});
    if (file_) save(*promise_);
  }
  sync_soon();
}

void StrictNode::sync_soon() {
  if (!logs) return;
  world_.events().after(std::max<Nanos>(world_.sync_time(), disk_busy_until - world_.now()), [this, meant = incarnation,
                                                                                              size = log.size()] {
    if (incarnation != meant || size <= synced_) return;
    synced_ = std::min(size, log.size());
    execute(world_.events(), meant, [this] {
      look();
      if (StrictNode* primary = world_.node_at(follows); primary != nullptr && linked_ && synced_from_) {
        acknowledge(*primary);
      }
    });
  });
}

void StrictNode::save(const node::EpochPromise& next) {
  if (file_) {
    file_ = marks_;
    file_->promise = next.kept();
  }
  promise_ = next;
}

void StrictNode::keep() {
  if (marks_.marks.empty()) return;
  file_ = marks_;
  file_->promise = promise_->kept();
}

void StrictNode::forget() {
  file_.reset();
  synced_from_.reset();
}

void StrictNode::become_new_copy() {
  forget();
  promise_->lose_data(RunId::random(world_.random()));
}

void StrictNode::look_after_file() {
  const bool alone = list_ && list_->must_keep_own_copy();
  const bool wanted = logs && (alone || syncs_always);
  if (!wanted && world_.makes(Mistake::stays_kept)) {
    synced_from_.reset();
  } else if (!wanted) {
    forget();
  } else if (!synced_from_) {
    synced_from_ = length();
  }
  if (wanted && !file_ && static_cast<int64_t>(synced_) >= *synced_from_) keep();
  if (!list_) return;
  const bool careless = world_.makes(Mistake::is_alone_without_a_disk);
  const bool hasty = careless || (logs && world_.makes(Mistake::publishes_before_its_sync));
  list_->own_log(hasty ? std::optional(length()) : logs ? std::optional(static_cast<int64_t>(synced_)) : std::nullopt);
  list_->own_copy_kept(careless ? alone : wanted && file_);
  list_->own_copy_to_be_kept(wanted);
}

std::optional<DataPosition> StrictNode::position_on_disk() const {
  const auto synced = static_cast<int64_t>(synced_);
  const auto kept = file_ ? file_->at(synced) : std::nullopt;
  return kept ? std::optional(DataPosition{kept->marked, synced}) : std::nullopt;
}

int64_t StrictNode::countable() const {
  if (world_.makes(Mistake::acknowledges_before_the_sync)) return length();
  return synced_from_ ? std::min(length(), static_cast<int64_t>(synced_)) : length();
}

// --- Writes.

bool StrictNode::takes_writes() const {
  return up && list_ && !list_->stalled() && !drained_until_ && promise_->role() == Role::primary;
}

void StrictNode::write(uint64_t number) {
  if (!takes_writes()) return;
  append(number);
  waiting_.push_back(length());
  list_->produced(length(), world_.now());
  look();
  for (auto& [replica, attachment] : attached_) feed(replica);
}

void StrictNode::look() {
  const Instant now = world_.now();
  if (drained_until_ && now >= *drained_until_) drained_until_.reset();
  look_after_file();
  world_.invariants().check_copy(*this);
  if (!list_) return;
  for (const auto& [replica, attachment] : attached_) {
    if (!world_.makes(Mistake::lists_copies_that_lack_data) || list_->published().has_voter(attachment.copy)) continue;
    list_->acknowledged(attachment.copy, length(), now);
  }
  const uint64_t in_force = list_->record().version;
  list_->advance(now);
  if (list_->record().version != in_force) world_.invariants().in_force(list_->record());
  if (list_->stalled()) disown();
  answer();
  if (list_->published().version != published_) publish();
}

int64_t StrictNode::committed() const {
  if (world_.makes(Mistake::answers_at_once)) return length();
  if (file_ && world_.makes(Mistake::publishes_before_its_sync)) {
    const int64_t synced = std::min(list_->committed(), static_cast<int64_t>(synced_));
    return synced >= list_->marker_end() ? synced : 0;
  }
  if (world_.makes(Mistake::needs_no_marker)) {
    const int64_t before = list_->marker_end() - 1;
    const auto have = std::ranges::count_if(attached_, [&](const auto& each) { return each.second.has >= before; });
    if (static_cast<size_t>(have) >= acks_needed(list_->record().voters.size()))
      return std::max(list_->committed(), before);
  }
  return list_->committed();
}

void StrictNode::answer() {
  const int64_t safe = committed();
  world_.invariants().commits(*this, safe);
  while (!waiting_.empty() && waiting_.front() <= safe) {
    world_.answered();
    waiting_.erase(waiting_.begin());
  }
}

void StrictNode::disown() { waiting_.clear(); }

void StrictNode::publish() {
  published_ = list_->published().version;
  world_.invariants().publishes(*this);
  if (world_.makes(Mistake::uses_a_list_at_once)) {
    for (const RunId& keeper : list_->published().keepers) list_->saved(published_, keeper);
  }
  world_.tell_sentinels(*this, "strict " + text_of(list_->published()));
}

void StrictNode::forget_keeper(const RunId& keeper) {
  if (!list_ || list_->published().keepers.size() < 3) return;
  list_->forget_keeper(keeper);
  if (world_.makes(Mistake::drops_two_keepers_at_once)) {  // the record between is never published
    const std::vector<RunId> keepers = list_->record().keepers;
    list_->forget_keeper(keepers[keepers[0] == keeper ? 1 : 0]);
    list_->advance(world_.now());
    for (const RunId& each : keepers) list_->saved(list_->published().version, each);
  }
  look();
}

void StrictNode::leave_epoch() {
  list_.reset();
  drained_until_.reset();
}

// --- The orders of sentinels.

std::vector<sentinel::Reply> StrictNode::serve(const sentinel::Request& request) {
  using sentinel::Reply;
  std::vector<Reply> replies, executed;
  bool queues = false;
  for (const std::vector<std::string>& command : commands_of(request)) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    if (words[0] == "MULTI") {
      queues = true;
      replies.push_back(Reply::status("OK"));
    } else if (words[0] == "EXEC") {
      queues = false;
      replies.push_back(Reply::array(std::exchange(executed, {})));
    } else if (words[0] == "ROLE") {
      replies.push_back(role());
    } else {
      Reply reply = words[0] == "SLAVEOF" ? order(words) : Reply::status("OK");
      (queues ? executed : replies).push_back(std::move(reply));
      if (queues) replies.push_back(Reply::status("QUEUED"));
    }
  }
  return replies;
}

sentinel::Reply StrictNode::order(std::span<const std::string_view> words) {
  const auto found = node::parse_sentinel_order(words);
  if (!found) {
    return sentinel::Reply::error(promise_->promised() > 0 ? "ERR In strict mode the sentinels decide"
                                                           : "ERR this simulation knows no plain orders");
  }
  // The power fails just before a promotion or just behind it, and the order reaches the next process as well.
  const auto* promotion = std::get_if<node::PromoteOrder>(&*found);
  if (promotion != nullptr && world_.loses_power(*this, synced_ < log.size() ? 0.6 : 0.3)) {
    late_order_ = *promotion;
    if (world_.chance(0.5)) return sentinel::Reply::error("ERR no power");
  }
  sentinel::Reply reply = std::visit([this](const auto& order) { return obey(order); }, *found);
  save_role();
  return reply;
}

sentinel::Reply StrictNode::obey(const node::FenceOrder& order) {
  if (order.drain) {
    if (order.epoch < promise_->promised())
      return sentinel::Reply::error("STALEEPOCH " + std::to_string(promise_->promised()));
    if (!list_) return sentinel::Reply::error("ERR This node is not the primary of an epoch");
    drained_until_ = world_.now() + kDrain;
    return sentinel::Reply::status("DRAINING " + text_of(position()));
  }
  if (world_.makes(Mistake::needs_one_fence_less) && index_ == 1 && position().epoch > 0) {
    return sentinel::Reply::status(fmt::format("FENCED {} 0:0", promise_->copy().view()));
  }
  node::EpochPromise next = *promise_;
  auto at = next.fence(order.epoch, order.leader, length());
  if (!at) return error_of(at.error());
  save(next);
  world_.invariants().fenced(promise_->copy(), order.epoch, *at);
  world_.invariants().check_copy(*this);
  leave_epoch();
  if (!is_primary && !world_.makes(Mistake::follows_a_lower_epoch)) unlink();
  if (world_.makes(Mistake::prefers_the_longest_log)) at->epoch = 0;
  world_.note("{} is fenced at {}, synced {}, kept {}", address.host, text_of(*at), synced_, file_.has_value());
  return sentinel::Reply::status(fmt::format("FENCED {} {}", promise_->copy().view(), text_of(*at)));
}

sentinel::Reply StrictNode::obey(const node::PromoteOrder& order) {
  if (!order.record.has_voter(promise_->copy()))
    return sentinel::Reply::error("ERR The record does not name this copy");
  node::EpochPromise next = *promise_;
  const bool anywhere =
      world_.makes(Mistake::prefers_the_longest_log) || world_.makes(Mistake::is_promoted_for_what_it_had);
  if (auto promoted = next.promote(order.epoch, order.leader, anywhere ? position() : order.at, length()); !promoted) {
    return error_of(promoted.error());
  }
  world_.begins(*this, order);
  save(next);
  if (!is_primary) {
    begin_history(world_.random(), world_.now());
    is_primary = true;
    attached_.clear();
    note_replicas();
  }
  append(kMarker | order.epoch);
  list_.emplace(order.record, promise_->copy(), length(), file_.has_value(), world_.now());
  for (const auto& [replica, attachment] : attached_) list_->attached(attachment.copy, world_.now());
  published_ = order.record.version;
  look();
  return sentinel::Reply::status("OK");
}

sentinel::Reply StrictNode::obey(const node::FollowOrder& order) {
  if (order.primary == address) return sentinel::Reply::error("ERR this is the node itself");
  node::EpochPromise next = *promise_;
  if (auto followed = next.follow(order.epoch); !followed) return error_of(followed.error());
  save(next);
  leave_epoch();
  if (is_primary) {
    disown();
    attached_.clear();
    note_replicas();
  }
  if (!is_primary && follows == order.primary && linked_) return sentinel::Reply::status("OK Already connected");
  unlink();
  is_primary = false;
  follows = order.primary;
  return sentinel::Reply::status("OK");
}

sentinel::Reply StrictNode::obey(const node::RecordNews& news) {
  if (!list_ || news.epoch != list_->record().epoch) {
    return sentinel::Reply::error("STALEEPOCH " + std::to_string(promise_->promised()));
  }
  if (news.forgotten) {
    list_->forget_keeper(*news.forgotten);
  } else if (!news.promised || world_.makes(Mistake::saves_for_a_lower_epoch)) {
    list_->saved(news.version, news.sentinel);
    if (world_.makes(Mistake::needs_one_keeper)) {
      for (const RunId& keeper : list_->published().keepers) list_->saved(news.version, keeper);
    }
  }
  look();
  return sentinel::Reply::status("OK");
}

std::string StrictNode::info() const {
  using State = node::VoterList::State;
  std::string_view state = "waiting";
  if (promise_->role() == Role::starting) state = "starting";
  if (promise_->role() == Role::following) state = "following";
  if (promise_->role() == Role::fenced) state = "fenced";
  if (list_ && list_->state() == State::on) state = "on";
  if (list_ && list_->state() == State::alone) state = "alone";
  std::string text = fmt::format(
      "strict_state:{}\r\nstrict_missing:{}\r\nstrict_copy:{}\r\nstrict_votes:1\r\nstrict_promised:{}\r\n"
      "strict_position:{}\r\n",
      state, list_ && list_->missing() == node::VoterList::Missing::keepers ? "keepers" : "", promise_->copy().view(),
      promise_->promised(), text_of(position()));
  if (list_) {
    text += fmt::format("strict_record:{}\r\nstrict_voters:{}\r\nstrict_uncommitted_bytes:{}\r\n",
                        text_of(list_->published()), list_->record().voters.size(), length() - list_->committed());
  }
  return DataNode::info(world_.now()) + "# Replication\r\n" + text;
}

std::string StrictNode::summary() const {
  std::string text =
      fmt::format("{}: {} entries, {} synced, promised {}", address.host, log.size(), synced_, promise_->promised());
  if (list_) {
    text += fmt::format("; the primary of {}:{}, published {}, committed {}, kept {}{}", list_->record().epoch,
                        list_->record().version, list_->published().version, list_->committed(), file_.has_value(),
                        drained_until_ ? ", drains" : "");
  }
  if (!is_primary) text += fmt::format("; link {}, welcomed {}, up {}", link_, linked_, link_up);
  for (const auto& [replica, attachment] : attached_) {
    text += fmt::format("; {} has {} on link {}", world_.node(replica).address.host, attachment.has, attachment.link);
  }
  return text;
}

void StrictNode::note_replicas() {
  replicas_seen.clear();
  for (const auto& [replica, attachment] : attached_) replicas_seen.push_back(world_.node(replica).address);
}

// --- Replication. A link carries the stream in order, and what is lost comes again; both ends know it by a number.

template <class Action>
void StrictNode::tell(StrictNode& other, Action action) {
  world_.network().send(host, other, other.incarnation, [&other, action = std::move(action)] { action(other); });
}

void StrictNode::unlink() {
  if (link_ != 0) {
    if (StrictNode* primary = world_.node_at(follows)) {
      tell(*primary, [replica = index_, link = link_](StrictNode& to) { to.detached(replica, link); });
    }
  }
  if (link_up) link_down_since = world_.now();
  link_ = 0;
  linked_ = link_up = false;
}

void StrictNode::greet() {
  StrictNode* primary = world_.node_at(follows);
  if (primary == nullptr || primary == this) return;
  link_ = next_link_++;
  linked_ = false;
  upstream_process_ = primary->incarnation;
  tell(*primary, [this, link = link_, copy = promise_->copy(), promised = promise_->promised()](StrictNode& to) {
    to.greeted(*this, link, copy, promised);
  });
}

void StrictNode::greeted(StrictNode& replica, uint64_t link, const RunId& copy, uint64_t) {
  if (!is_primary || promise_->role() != Role::primary) return;
  const bool copies_all = !replica.continues(*this) || replica.offset > offset;
  if (!copies_all && !std::equal(replica.log.begin(), replica.log.end(), log.begin())) {
    const auto differs = std::ranges::mismatch(replica.log, log).in1 - replica.log.begin();
    world_.fail(fmt::format(
        "{} ({} entries, history {}) continues the stream of {} ({}, {}, before {}: {}), but differs from entry {}",
        replica.address.host, replica.log.size(), replica.history.view().substr(0, 4), address.host, log.size(),
        history.view().substr(0, 4), fork, previous_history.view().substr(0, 4), differs));
  }
  Attachment& attachment = attached_[replica.index_];
  attachment = {.link = link,
                .process = replica.incarnation,
                .copy = copy,
                .has = copies_all ? 0 : replica.length(),
                .copies_all = copies_all};
  note_replicas();
  if (list_) list_->attached(copy, world_.now());
  tell(replica, [link, epoch = list_->record().epoch, marker_end = list_->marker_end(), copies_all](StrictNode& to) {
    to.welcomed(link, epoch, marker_end, copies_all);
  });
  feed(replica.index_);
}

void StrictNode::welcomed(uint64_t link, uint64_t epoch, int64_t marker_end, bool copies_all) {
  if (link != link_ || promise_->role() == Role::fenced) return;
  node::EpochPromise next = *promise_;
  if (!next.accept_primary(epoch)) return unlink();
  if (!copies_all && length() >= marker_end) {
    next.marked(epoch);
    marks_.mark({epoch, marker_end});
  }
  if (copies_all && world_.makes(Mistake::drops_its_data_first)) {
    forget();
    log.clear();
    offset = synced_ = 0;
    next.marked(0);
  }
  save(next);
  world_.invariants().check_copy(*this);
  upstream_epoch_ = epoch;
  linked_ = true;
  if (StrictNode* primary = world_.node_at(follows)) {  // what has overtaken this answer was not taken
    tell(*primary, [replica = index_, link](StrictNode& to) {
      const auto found = to.attached_.find(replica);
      if (found != to.attached_.end() && found->second.link == link) to.feed(replica);
    });
  }
}

void StrictNode::feed(size_t replica) {
  Attachment& to = attached_.at(replica);
  const bool all = to.copies_all && to.has == 0;
  if (to.has > length()) {
    return world_.fail(fmt::format("{} is ahead of {} on its link", world_.node(replica).address.host, address.host));
  }
  Part part{.link = to.link,
            .at = to.has,
            .all = all,
            .entries = {log.begin() + to.has, log.end()},
            .history = history,
            .previous_history = previous_history,
            .fork = fork};
  if (part.entries.empty() && to.up) return;
  tell(world_.node(replica), [this, part = std::move(part)](StrictNode& node) { node.fed(*this, part); });
}

void StrictNode::fed(StrictNode& from, const Part& part) {
  if (part.link != link_ || !linked_ || is_primary) return;
  if (promise_->role() != Role::following && !world_.makes(Mistake::follows_a_lower_epoch)) return;
  if (part.all) {
    if (link_up && length() >= static_cast<int64_t>(part.entries.size())) return acknowledge(from);  // it came twice
    forget();
    marks_ = {};
    log.clear();
    synced_ = 0;
    for (const uint64_t entry : part.entries) append(entry);
    history = part.history;
    previous_history = part.previous_history;
    fork = part.fork;
  } else {
    if (part.at > length()) return;
    for (size_t i = static_cast<size_t>(length() - part.at); i < part.entries.size(); ++i) append(part.entries[i]);
    if (history != part.history) {
      previous_history = history;
      fork = offset + 1;
      history = part.history;
    }
  }
  link_up = true;
  look();
  acknowledge(from);
}

void StrictNode::acknowledge(StrictNode& to) {
  const int64_t has = link_up ? length() : 0, counts = link_up ? countable() : -1;  // or it waits for a full sync
  tell(to, [replica = index_, link = link_, copy = promise_->copy(), counts, has](StrictNode& node) {
    node.acknowledged(replica, link, copy, counts, has);
  });
}

void StrictNode::acknowledged(size_t replica, uint64_t link, const RunId& copy, int64_t counts, int64_t has) {
  const auto found = attached_.find(replica);
  if (found == attached_.end() || found->second.link != link) {  // a link to an earlier process, or role
    return tell(world_.node(replica), [link](StrictNode& node) { node.lost(link); });
  }
  found->second.has = std::max(found->second.has, has);
  found->second.up = found->second.up || counts >= 0;
  if (!list_) return;
  if (found->second.copy != copy) {
    list_->detached(found->second.copy, world_.now());
    found->second.copy = copy;
    list_->attached(copy, world_.now());
  }
  if (counts >= list_->marker_end()) world_.invariants().counts(copy, {list_->record().epoch, counts});
  list_->acknowledged(copy, counts, world_.now());
  look();
}

void StrictNode::reset_by(const StrictNode& other, uint64_t process) {
  if (!is_primary && link_ != 0 && follows == other.address && upstream_process_ <= process) unlink();
  const auto found = attached_.find(other.index_);
  if (found != attached_.end() && found->second.process <= process) detached(other.index_, found->second.link);
}

void StrictNode::lost(uint64_t link) {
  if (link == link_) unlink();
}

void StrictNode::detached(size_t replica, uint64_t link) {
  const auto found = attached_.find(replica);
  if (found == attached_.end() || found->second.link != link) return;
  if (list_) list_->detached(found->second.copy, world_.now());
  attached_.erase(found);
  note_replicas();
  look();
}

}  // namespace holdfast::simulation
