#pragma once

#include <weir/operators/app.h>
#include <weir/runtime/executor.h>

#include <algorithm>
#include <cstdint>
#include <memory>

// The threads that build an application's checkpoints. Not part of the public API.

namespace weir::internal {

// One thread keeps up with three or four stream threads whose state exceeds the memory budget.
inline std::unique_ptr<Executor> make_checkpoint_executor(const AppOptions& options) {
  const std::int64_t stream_threads = std::clamp<std::int64_t>(options.num_stream_threads, 1, 96);
  return make_asio_executor(static_cast<int>((stream_threads + 2) / 3));
}

}  // namespace weir::internal
