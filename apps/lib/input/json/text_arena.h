#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace weir::exporting {

// Keeps copies of texts at stable addresses until clear(), in few allocations.
class TextArena {
 public:
  std::string_view keep(std::string_view text) {
    if (blocks_.empty() || blocks_.back().capacity() - blocks_.back().size() < text.size()) {
      blocks_.emplace_back().reserve(std::max(kBlockBytes, text.size()));
    }
    std::string& block = blocks_.back();
    block.append(text);
    bytes_ += text.size();
    return std::string_view(block).substr(block.size() - text.size());
  }
  std::size_t bytes() const { return bytes_; }
  void clear() {
    blocks_.clear();
    bytes_ = 0;
  }

 private:
  static constexpr std::size_t kBlockBytes = 64U << 10U;
  std::deque<std::string> blocks_;
  std::size_t bytes_ = 0;
};

}  // namespace weir::exporting
