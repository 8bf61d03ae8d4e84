#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <unistd.h>

namespace {

bool load_aws_environment() {
  std::ifstream file("tests/support/aws.env");
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("AWS_")) {
      const std::size_t equals = line.find('=');
      // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
      ::setenv(line.substr(0, equals).c_str(), line.substr(equals + 1).c_str(), 1);
    }
  }
  return file.eof();
}

}  // namespace

// main() of every test program. Tests find tests/data by its path from the project's root
// (WEIR_TEST_DATA), wherever they are started: an absolute path in the compile line would make a
// clone in another folder compile every test again.
int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  if (chdir(WEIR_SOURCE_DIR) != 0) {
    std::perror("cannot enter " WEIR_SOURCE_DIR);
    return 1;
  }
  if (!load_aws_environment()) {
    std::perror("cannot read tests/support/aws.env");
    return 1;
  }
  return RUN_ALL_TESTS();
}
