#pragma once

// What nearly every file includes, compiled once for all targets (WEIR_PRECOMPILE). Files include
// what they use all the same: the preset clang builds without it.
#include <weir/runtime/backend.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstring>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>
