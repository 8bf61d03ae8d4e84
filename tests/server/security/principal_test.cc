#include "log/server/security/certificate_subject.h"
#include "log/server/security/principal_mapper.h"
#include "log/server/security/text_split.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <openssl/x509.h>

// tests/data/principals/Record.java wrote the expected values with the JDK and Kafka 4.3.1.

namespace weir::log::principal_test {

using ::testing::Contains;
using ::testing::HasSubstr;
using Row = std::vector<std::string>;

std::vector<Row> rows_of(const std::string& name) {
  std::ifstream file(std::string(WEIR_TEST_DATA "/principals/").append(name));
  std::vector<Row> rows;
  for (std::string line; std::getline(file, line);) {
    const std::vector<std::string_view> columns = split_at(line, '\t');
    rows.emplace_back(columns.begin(), columns.end());
  }
  EXPECT_GT(rows.size(), 20) << name;
  return rows;
}

std::string from_hex(const std::string& hex) {
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  }
  return bytes;
}

CertificateSubject subject_of(const Row& row) {
  const std::string der = from_hex(row.at(0));
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> name(
      d2i_X509_NAME(nullptr, &bytes, std::ssize(der)), X509_NAME_free);
  WEIR_ASSERT(name != nullptr);
  return CertificateSubject::of(name.get());
}

TEST(CertificateSubject, IsSpelledAsInJava) {
  for (const Row& row : rows_of("subjects-jdk25.tsv")) {
    EXPECT_EQ(subject_of(row).name, from_hex(row.at(1)));
  }
}

TEST(CertificateSubject, AlsoHasTheSpellingOfJava17) {
  for (const Row& row : rows_of("subjects-jdk17.tsv")) {
    CertificateSubject subject = subject_of(row);
    subject.aliases.push_back(subject.name);
    EXPECT_THAT(subject.aliases, Contains(from_hex(row.at(1))));
  }
}

TEST(PrincipalMapper, MapsAsKafkaDoes) {
  for (const Row& row : rows_of("rules.tsv")) {
    std::string user = "!invalid";
    if (const auto mapper = PrincipalMapper::parse(row.at(0)); mapper.ok()) {
      const Result<std::string> mapped = (*mapper)->map(row.at(1));
      user = mapped.ok() ? *mapped : "!unmatched";
    }
    EXPECT_EQ(user, row.at(2)) << row.at(0) << " on " << row.at(1);
  }
}

TEST(PrincipalMapper, RefusesPatternsThatWouldMeanSomethingElse) {
  for (const char* rules : {R"(RULE:CN=(\p{L}+)/$1/)", "RULE:CN=([a-z&&[^x]]+)/$1/",
                            "RULE:CN=([a-c[x-z]]+)/$1/", R"(RULE:CN=\<(.*)/$1/)"}) {
    EXPECT_THAT(PrincipalMapper::parse(rules).error().message(), HasSubstr("is not supported"));
  }
}

TEST(PrincipalMapper, GivesUpOnASubjectThatTakesTooManySteps) {
  const auto mapper = PrincipalMapper::parse("RULE:CN=(a*)*(a*)*b/x/,DEFAULT").value();
  EXPECT_EQ(mapper->map(std::string("CN=").append(64, 'a')).error().code(), Errc::kUnauthorized);
}

}  // namespace weir::log::principal_test
