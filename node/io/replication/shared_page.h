// Implements BootMemory with one page of POSIX shared memory. A file in `dir` would not do, because a node must be able to
// note that its disk blocks. Where shared memory is missing or does not outlive the process, no record is found.
#pragma once

#include <string>
#include <utility>

#include "node/replication/boot_memory.h"

namespace holdfast::node {

class SharedPage final : public BootMemory {
 public:
  // The page belongs to the files with this name in this directory. It is created by the first write().
  SharedPage(const std::string& directory, std::string_view file_name, std::string boot_id);
  ~SharedPage() override;
  SharedPage(const SharedPage&) = delete;
  SharedPage& operator=(const SharedPage&) = delete;

  std::optional<Record> read() override;
  bool write(std::string_view text, int64_t number) override;
  void set_number(int64_t number) override;
  void erase() override;

 private:
  struct Layout;

  bool map(bool creates);
  void unmap();

  std::string name_;  // This is empty if the page cannot be used.
  const std::string boot_id_;
  int descriptor_ = -1;
  Layout* page_ = nullptr;
};

}  // namespace holdfast::node
