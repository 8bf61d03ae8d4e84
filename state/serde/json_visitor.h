#pragma once

#include <weir/state/json_shape.h>

#include <utility>

namespace weir::internal {

// A JsonElementVisitor that calls a function with the key and the value.
template <class Function>
class JsonVisitor final : public JsonElementVisitor {
 public:
  explicit JsonVisitor(Function function) : function_(std::move(function)) {}
  bool visit(void* key, void* value) override { return function_(key, value); }

 private:
  Function function_;
};

}  // namespace weir::internal
