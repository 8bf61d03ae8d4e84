#pragma once

#include <weir/operators/topology.h>

#include <string_view>

namespace weir::word_count {

enum class Folding { kAscii, kUnicode };

// Each folding has its own store, so an application cannot mix their counts.
constexpr const char* store_name(Folding folding) {
  return folding == Folding::kAscii ? "counts" : "folded-counts";
}

// Lines of the topic `input` to words, counted in store_name(), to the topic `output`: what
// the program runs and what bench measures.
Topology count_words(std::string_view input, std::string_view output,
                     Folding folding = Folding::kAscii);

}  // namespace weir::word_count
