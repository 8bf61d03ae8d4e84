#pragma once

// What most tests include, compiled once (cmake/Tests.cmake). Tests still include what they use.
#include <weir/runtime/rng.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::precompiled {

// Never called. It instantiates the templates of common assertions as part of the header.
inline void use_common_assertions(const std::string& text, std::int64_t number) {
  std::vector<std::string> texts{text};
  texts.push_back(nlohmann::json::parse(text).dump());
  std::map<std::string, std::int64_t> counts;
  counts[text] = number;
  std::map<std::string, std::string> settings;
  settings[text] = text;
  EXPECT_EQ(text, texts.front());
  EXPECT_EQ(number, 0);
  EXPECT_EQ(texts.size(), 0U);
  EXPECT_EQ(texts, texts);
  EXPECT_EQ(counts, counts);
  EXPECT_EQ(settings, settings);
  EXPECT_THAT(text, ::testing::HasSubstr(""));
  EXPECT_THAT(text, ::testing::Not(::testing::HasSubstr("")));
  EXPECT_THAT(text, ::testing::AllOf(::testing::HasSubstr(""), ::testing::HasSubstr("")));
  EXPECT_THAT(texts, ::testing::IsEmpty());
  EXPECT_THAT(texts, ::testing::ElementsAre(""));
  EXPECT_THAT(texts, ::testing::ElementsAre("", ""));
  EXPECT_THAT(texts, ::testing::UnorderedElementsAre("", ""));
  EXPECT_THAT(texts, ::testing::Contains(::testing::HasSubstr("")));
}

}  // namespace weir::precompiled
