// Output that an I/O thread may send without a copy. It still belongs to the client's output, and counts there.
#pragma once

#include <sys/uio.h>

#include <memory>
#include <vector>

namespace holdfast::server {

struct Loan {
  std::vector<iovec> pieces;
  std::vector<std::shared_ptr<const void>> owners;  // keep the pieces alive if the client is closed meanwhile
};

}  // namespace holdfast::server
