// Admits the commands of a site's clients, and records their writes for the other sites. Every node has one, and it
// allocates nothing more until it is used. Executor thread only.
#pragma once

#include <memory>

#include "node/engine/site_writes.h"

namespace holdfast::node {

class SiteDataset;

class SiteRecorder final : public SiteWrites {
 public:
  // Enters itself in Node::site(). It must live as long as the keyspace is used.
  explicit SiteRecorder(SiteDataset& dataset);
  ~SiteRecorder() override;
  SiteRecorder(const SiteRecorder&) = delete;
  SiteRecorder& operator=(const SiteRecorder&) = delete;

  // Resumes the clients that need not wait any more. Call it after each poll of the machine, at least every 100 ms while
  // site-name is set, and once after site-name has been removed.
  void end_turn();

  // --- SiteWrites.
  WriteStatus add_obstacles(WriteStatus status) const override;
  bool unhindered(const Request& request) const override;
  std::optional<std::string> refusal(const Request& request) const override;
  bool holds(const Request& request) override;
  void run(Call& call) override;

 private:
  struct Parts;
  Parts& parts() const;

  SiteDataset& dataset_;
  mutable std::unique_ptr<Parts> parts_;
};

}  // namespace holdfast::node
