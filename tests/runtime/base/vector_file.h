#pragma once

#include "tests/support/hex.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace weir::testing {

// The rows of tests/data/vectors/`name`, split at spaces. The test fails when there are none.
inline std::vector<std::vector<std::string>> read_vectors(const std::string& name) {
  std::ifstream file(std::string(WEIR_TEST_DATA) + "/vectors/" + name);
  std::vector<std::vector<std::string>> rows;
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    std::vector<std::string>& row = rows.emplace_back();
    for (std::string field; fields >> field;) {
      row.push_back(field);
    }
  }
  EXPECT_FALSE(rows.empty()) << "no vectors in " << name;
  return rows;
}

}  // namespace weir::testing
