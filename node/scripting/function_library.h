// A loaded library of functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/scripting/interpreter.h"
#include "node/scripting/program.h"

namespace holdfast::node::scripting {

struct Function final : Program {
  std::string title() const override { return name; }

  std::string name;
  std::optional<std::string> description;
};

// Holds the compiled functions of a library, and releases them when it is destroyed. The interpreter must outlive it.
class FunctionLibrary {
 public:
  FunctionLibrary(Interpreter& interpreter, std::string name, std::string code)
      : name(std::move(name)), code(std::move(code)), interpreter_(interpreter) {}
  ~FunctionLibrary() {
    for (const Function& function : functions) interpreter_.forget(function.compiled);
    interpreter_.state().expect_garbage();  // the library's local variables may be large
  }
  FunctionLibrary(const FunctionLibrary&) = delete;
  FunctionLibrary& operator=(const FunctionLibrary&) = delete;

  const std::string name;
  const std::string code;
  std::vector<Function> functions;

 private:
  Interpreter& interpreter_;
};

}  // namespace holdfast::node::scripting
