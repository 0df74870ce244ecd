// Fuzzes what a site reads: the messages of a peer, which a SiteMachine parses and merges, and state records.
//
// The input is a sequence of steps, each with a byte for its kind, a byte for its length, and a body. Kinds 0 to 4 are
// messages, and the others are listed in Step. It is a finding if the machine's invariants break, if its replica rejects
// a state record, or if a rejected state record changes anything.
#include "node/sites/metadata_sweep.h"
#include "node/sites/site_machine.h"
#include "tests/fuzz/fuzz_targets.h"
#include "tests/simulation/sites/memory_store.h"

namespace holdfast::fuzz {

namespace {

using namespace node::sites;

enum Step : uint8_t { kStateRecord = 5, kCall, kRawInput, kWrite, kPublications, kSteps };

void require(const Result<>& result) {
  if (!result) throw Finding(result.error().text);
}

std::string framed(uint8_t kind, std::string_view body) {
  std::string message;
  put_word(message, sizeof(uint64_t) + 1 + body.size());
  return message.append(1, static_cast<char>(kind)).append(body);
}

// Site "a" in round 20 of dataset 7. Its peer "b" connects again whenever the site link has closed.
class Subject final : private SiteEnvironment {
 public:
  Subject() { restart(); }

  void run(uint8_t step, std::string_view body) {
    if (step == kStateRecord) {
      load(body);
    } else if (step == kCall) {
      machine_->accept(++last_connection_, framed(0, body));
    } else if (step == kWrite) {
      write({0, body});
    } else if (step == kPublications) {
      (void)machine_->receive(input_, encode_message(Publications{body}));
    } else {
      (void)machine_->receive(input_, step == kRawInput ? std::string(body) : framed(step, body));
    }
    poll();
  }

 private:
  void restart() {
    replica_state_ = state_;
    machine_.emplace(SiteOptions{.name = "a", .peers = {"b"}, .start_timeout = {}, .packet_bytes = 64},
                     static_cast<SiteEnvironment&>(*this), store_, state_, Takeover::complete);
    poll();
  }

  void poll() {
    elapsed_ += Millis(500);
    const ConnectionId before = input_;
    while (machine_->poll()) continue;
    if (input_ != before) {
      const std::string greeting = encode_message(Greeting{.site = "b", .databases = 2, .term = {5, 6}});
      machine_->accept(++last_connection_, greeting);
      (void)machine_->receive(input_, greeting);
    }
    while (sweep_.step(store_, state_.horizon())) continue;
    require(machine_->check_invariants());
  }

  void load(std::string_view record) {
    announced_ = parse_announcement(record);
    if (const auto readiness = parse_readiness(record)) continuity_.readiness.note(*readiness, now());
    UndeliveredKeys::apply_update(record, undelivered_copy_);
    const std::pair before(state_, store_.metadata_bytes());
    if (apply_state_record(record, state_, store_)) {
      loaded_ = true;
      restart();
    } else if (before != std::pair(state_, store_.metadata_bytes())) {
      throw Finding("a rejected state record has changed the site state");
    }
  }

  // Increments a string, and evicts a key of any other type.
  void write(Key name) {
    if (!machine_->tracks_writes() || machine_->data_access() != DataAccess::allowed) return;
    {
      KeyEditor editor = machine_->edit(name);
      KeyStore& key = store_.open(name);
      if (key.type() > CellType::string) {
        editor.evict();
        key.remove_key();
      } else {
        if (!key.type()) editor.create(CellType::string);
        key.set_value(kStringCell, editor.add(kStringCell, {1}));
      }
    }
    machine_->end_transaction();
  }

  // A loaded state may have a clock or a count at the very end of its range, which the next write exceeds.
  void propagate(std::string_view record) override {
    const Result<> applied = apply_state_record(record, replica_state_, replica_store_);
    if (!loaded_) require(applied);
  }
  void share_undelivered_keys(std::string_view) override {}
  Instant now() const override { return Instant() + elapsed_; }
  WallTime wall_now() const override { return from_unix_ms(1000) + elapsed_; }
  RandomSource& random() override { return random_; }
  void log(Notice::Level, std::string_view) override {}
  uint64_t epoch() const override { return 0; }
  bool replicas_have_site_name() const override { return true; }
  bool repeats_writes() const override { return true; }
  int64_t request_durability() override { return 0; }
  Durability durability(int64_t) const override { return Durability::reached; }
  bool begin_merge() override { return true; }
  void end_merge() override {}
  void announce_time(WallTime) override {}
  std::optional<WallTime> announced_time() const override { return announced_; }
  void deliver(const Publication&) override {}
  void announce_readiness(const Readiness& readiness) override {
    if (parse_readiness(encode_readiness(readiness)) != readiness) require(fail("a readiness changes on its way"));
  }
  Continuity& continuity() override { return continuity_; }
  ConnectionId dial(std::string_view, std::string) override { return input_ = ++last_connection_; }
  void send(ConnectionId, std::string) override {}
  bool has_room(ConnectionId) const override { return true; }
  void close(ConnectionId) override {}
  void send_snapshot(ConnectionId) override {}
  void receive_snapshot(ConnectionId, std::string_view, bool) override {}

  SeededRandom random_{1};
  Millis elapsed_{0};
  ConnectionId last_connection_ = 0, input_ = 0;
  simulation::sites::MemoryStore store_, replica_store_;
  SiteState state_{7, "a", {{"a", {{1}}}, {"b", {{2}}}}, 20, 20}, replica_state_;
  MetadataSweep sweep_;
  std::optional<WallTime> announced_;
  bool loaded_ = false;
  Continuity continuity_;
  std::optional<UndeliveredKeys> undelivered_copy_;
  std::optional<SiteMachine> machine_;
};

}  // namespace

void fuzz_sites(std::string_view input) {
  Subject subject;
  while (input.size() >= 2) {
    const std::string_view body = input.substr(2, static_cast<uint8_t>(input[1]));
    subject.run(static_cast<uint8_t>(input[0]) % kSteps, body);
    input.remove_prefix(2 + body.size());
  }
}

}  // namespace holdfast::fuzz
