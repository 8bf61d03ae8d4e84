#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>
#include <weir/state/internal/row_arena.h>

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <string_view>

namespace weir::state::row_arena_test {

using internal::RowArena;

TEST(RowArena, KeepsEachPieceUntilItIsFreed) {
  Rng rng(weir::testing::given_seed().value_or(1));
  RowArena arena;
  std::deque<std::pair<const char*, std::string>> model;
  std::size_t model_bytes = 0;
  for (int step = 0; step < 20'000 || !model.empty(); ++step) {
    if (model.empty() || (step < 20'000 && rng.chance(3, 5))) {
      const std::string text(1 + rng.below(rng.chance(1, 100) ? 20'000 : 200),
                             static_cast<char>(step));
      char* const piece = static_cast<char*>(arena.allocate(text.size()));
      ASSERT_EQ(reinterpret_cast<std::uintptr_t>(piece) % 4, 0U);
      text.copy(piece, text.size());
      model.emplace_back(piece, text);
      model_bytes += text.size();
    } else {
      std::swap(model.front(), model[rng.below(model.size())]);
      const auto& [piece, text] = model.front();
      ASSERT_EQ(std::string_view(piece, text.size()), text) << step;
      arena.free(piece);
      model_bytes -= text.size();
      model.pop_front();
    }
    ASSERT_GE(arena.bytes(), model_bytes);
  }
  EXPECT_EQ(arena.bytes(), 0U);
}

TEST(RowArena, HasLittleMoreThanThePiecesThatExpireInOrder) {
  constexpr std::size_t kPieceBytes = 100;
  for (const std::size_t kept : {1U, 30U, 5000U}) {
    RowArena arena;
    std::deque<void*> pieces;
    for (int step = 0; step < 20'000; ++step) {
      pieces.push_back(arena.allocate(kPieceBytes));
      ASSERT_LE(arena.bytes(), pieces.size() * kPieceBytes * 2) << kept;
      if (pieces.size() > kept) {
        arena.free(pieces.front());
        pieces.pop_front();
      }
    }
    for (const void* piece : pieces) {
      arena.free(piece);
    }
  }
}

}  // namespace weir::state::row_arena_test
