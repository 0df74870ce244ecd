// One client that comes through the proxy: decides when its requests may run, and which of them share a receipt.
// Executor thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/command/command_table.h"
#include "common/server/link.h"
#include "node/engine/effects.h"
#include "node/links/read_service.h"
#include "node/proxy/returning_clients.h"

namespace holdfast::node {

class Node;
class ProxyLinks;
class Transaction;

class LinkedClient final : public server::Link {
 public:
  LinkedClient(ProxyLinks& links, Node& node, server::Connection& connection, Opening opening, Millis hold_time);
  ~LinkedClient() override;

  void make_read_only(std::unique_ptr<ReadOnlyLink> reading);  // before the link is opened
  void set_former_link(link::LinkId link) { former_link_ = link; }
  void abandon();  // closes the link, whose client will not return
  Millis blocks(Millis timeout, std::span<const std::string> run_as);
  // Runs `work` so that its effects enter the envelope and get a receipt of this link.
  template <class Work>
  void enclose(Work&& work) {
    const Enclosure before = begin_enclosure();
    work();
    end_enclosure(before);
  }
  // Closes the frame of the enclosed requests, and returns their receipt.
  link::Receipt seal(bool logged);
  // Returns the record with that receipt's abridged frames, or an empty text if no reply can be left out.
  std::string abridge(const link::Receipt& receipt, bool logged);
  void receipt_written(bool logged) { end().receipt_written(logged); }
  void run_queued(std::span<const std::string_view> args, const std::function<void()>& command);
  void logged_in(std::string_view user, std::string_view password) override;
  void logged_out() override;
  // Takes the user names that a trusted proxy has found in the client's certificate. Call it before the link opens.
  void set_certified_users(std::vector<std::string> users) { certified_users_ = std::move(users); }
  void subscription_changed(std::string_view command, std::string_view name, bool subscribed) override;
  // Notes which keyspace notifications the client may receive, so that a successor without them disconnects it.
  void note_event_classes();

 private:
  // What the link needs to know about a request.
  struct Traits {
    bool writes = false;    // it may put something into the replication stream, unless it is queued
    bool queued = false;    // in a transaction
    bool joins = false;     // it may share a transaction with the writes before and after it
    bool secret = false;    // its reply must not reach other nodes or files
    bool once = false;      // it must not be executed if it may have been before
    bool scripts = false;   // it may share a script, an option or watched keys with the replicas
    bool has_state = true;  // it may change the state of the connection
    bool quick = false;     // it takes constant time
  };
  struct Enclosure {
    bool enclosing;
    Effects::Enclosed count;
    int64_t changes;
  };

  Next before_request(std::span<const std::string_view> args, size_t number) override;
  bool run_request(std::span<const std::string_view> args, size_t number) override;
  void after_request() override;
  void after_batch() override;
  void input_held() override;
  bool held_input_is_full() const override;
  void silence_changed() override;
  void restored(int64_t offset) override;
  bool in_transaction() const override;
  bool pinned() const override;
  bool awaits_other_clients() const override { return delayed_; }
  int64_t stream_offset() const override;

  Traits traits_of(const command::CommandInfo* command, std::span<const std::string_view> args) const;
  const Transaction* transaction() const;
  ReturningClients::Sees what_it_sees(std::span<const std::string_view> args) const;
  bool may_reject(std::span<const std::string_view> args);
  bool calls_replaced_function(std::span<const std::string_view> args) const;
  bool is_quarantined(std::span<const std::string_view> args);
  bool waits_for_script(std::span<const std::string_view> args);
  Next before_read_only_request(std::span<const std::string_view> args);
  bool run_ordinary(std::span<const std::string_view> args, size_t number);
  bool run_after_failover(std::span<const std::string_view> args, size_t number);
  bool waits_to_follow_cursor(std::span<const std::string_view> args);
  Next replay_note(std::span<const std::string_view> args);
  void note_watched_keys(const Transaction& transaction);
  void restore_watched_keys();
  void begin_login() override;
  void restore_client_id();
  bool log_in_with_any(std::span<const std::string_view> passwords);                   // as the default user
  void note_read(std::span<const std::string_view> args, size_t begin, bool in_exec);  // its reply ends the payload
  void record_reads_before(std::span<const std::string_view> write);
  Enclosure begin_enclosure();
  void end_enclosure(const Enclosure& before);

  ProxyLinks& links_;
  Node& node_;
  const Millis hold_time_;
  std::unique_ptr<ReadOnlyLink> reading_;  // null unless read_only()
  Traits request_;                         // of the one that is executed
  std::vector<std::string> instead_;       // replaces the first request after a resume
  link::Fingerprinter fingerprinter_;      // used only while requests are quarantined
  bool rejects_ = false;                   // the current request gets an error instead
  bool secret_transaction_ = false;        // a secret command is queued
  bool once_transaction_ = false;          // a command that must not be repeated is queued
  bool delayed_ = false;                   // the current request waits for other clients to be resumed
  std::vector<std::string> certified_users_;
  uint64_t former_client_id_ = 0;    // to be restored at the login
  link::LinkId former_link_ = 0;     // that this one has resumed
  bool has_quit_ = false;            // a request has closed the connection
  bool watches_ = false;             // as noted
  bool unreplicated_watch_ = false;  // a successor might restore other keys than the client is watching
  size_t mirrored_keys_ = 0;         // of those that it is watching
  bool unsealed_ = false, wrote_ = false;
  uint32_t event_classes_ = 0;  // as noted
  size_t subscriptions_ = 0;
  size_t keyspace_subscriptions_ = 0;  // that may match keyspace notifications
};

}  // namespace holdfast::node
