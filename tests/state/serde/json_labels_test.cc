#include "tests/support/size_of_run.h"

#include <weir/state/json_serde.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <random>
#include <thread>

namespace weir::json_labels_test {

// Each test has its own instance, so that it starts without labels.
template <int Instance>
struct Row {
  std::int64_t n = 0;
  std::string text;
  std::optional<std::int32_t> small;
  std::int64_t a_name_that_is_longer_than_a_written_label = 0;
  BOOST_DESCRIBE_CLASS(Row, (), (n, text, small, a_name_that_is_longer_than_a_written_label), (),
                       ())
};
constexpr const char* kLongName = "a_name_that_is_longer_than_a_written_label";

template <class T>
std::string text_of(const T& value) {
  std::string text;
  JsonSerde<T>::write(value, text);
  return text;
}

// The row's members as nlohmann::json reads and writes them; empty if the text is not a row.
std::string expected_row(const std::string& text) {
  const auto document = nlohmann::json::parse(text, nullptr, false);
  if (!document.is_object()) {
    return {};
  }
  nlohmann::json row;
  for (const std::string name : {"n", "text", "small", kLongName}) {
    nlohmann::json& value = row[name] = document.value(name, nlohmann::json());
    if (value.is_number_float() && std::abs(value.get<double>()) < 0x1p53 &&
        value == std::floor(value.get<double>())) {
      value = value.get<std::int64_t>();
    }
    const bool is_small = value.is_null() || (value.is_number_integer() && value <= INT32_MAX);
    if (name == "text" ? !value.is_string()
                       : !(name == "small" ? is_small : value.is_number_integer())) {
      return {};
    }
  }
  return row.dump();
}

template <class T>
void expect_like_nlohmann(const std::string& text, T& reused) {
  const std::vector<char> exact(text.begin(), text.end());  // ASan sees a read past either end
  const bool is_read = JsonSerde<T>::read_into({exact.data(), exact.size()}, reused).ok();
  ASSERT_EQ(is_read ? text_of(reused) : "", expected_row(text)) << text;
}

// The members come in any order, and some of them are missing.
std::string random_document(std::mt19937& random) {
  std::vector<std::string> members{
      "\"n\":" + std::to_string(static_cast<std::int64_t>(random()) - (1LL << 31)),
      R"("text": ")" + std::string(random() % 70, 'x') + "\"",
      "\"small\" :" + std::to_string(random() % 100),
      std::string("\"").append(kLongName).append("\":7"),
      R"("skipped":{"n":[1.5,"é"]})",
      "\"k" + std::to_string(random() % 3) + "\":null"};
  std::ranges::shuffle(members, random);
  members.resize(members.size() - (random() % 2));
  std::string text;
  for (const std::string& member : members) {
    text.append(text.empty() ? "{" : ",").append(random() % 8 == 0 ? " " : "").append(member);
  }
  return text + "}";
}

TEST(JsonLabels, EveryDamagedByteOfAKnownLayoutIsReadLikeNlohmannJson) {
  const std::string known =
      R"({"skipped_text":"abcdefghijklmnopqrstuvwxyzabcdefg\n\u0800é\"\\","n":-1234567890123,"text":"ab",)"
      R"("a_name_that_is_longer_than_a_written_label":0,"skipped":12.5,"small":123456})";
  Row<0> reused;
  for (int i = 0; i < 8; ++i) {
    expect_like_nlohmann(known, reused);
  }
  for (std::size_t at = 0; at < known.size() && !HasFailure(); ++at) {
    for (const char byte : std::string_view("\"\\},:0 dz\x1f\xc3")) {
      expect_like_nlohmann(std::string(known).replace(at, 1, 1, byte), reused);
    }
    expect_like_nlohmann(std::string(known).erase(at, 1), reused);
    expect_like_nlohmann(known.substr(0, at), reused);
    expect_like_nlohmann(known.substr(0, at) + "}", reused);
  }
}

TEST(JsonLabels, ThreadsReadMoreLayoutsThanATypeRemembers) {
  const auto read_documents = [](unsigned seed) {
    std::mt19937 random(seed);
    Row<1> reused;
    for (int round = 0; round < 250; ++round) {
      const std::string text = random_document(random);
      for (int i = 0; i < 4; ++i) {  // each reading adds at most one label
        expect_like_nlohmann(text, reused);
      }
    }
  };
  std::thread other(read_documents, 1);
  read_documents(2);
  other.join();
  const std::uint32_t count = internal::json_labels<Row<1>>.read_count;
  EXPECT_GE(count, 256U);
  EXPECT_LE(count, 257U);
}

TEST(JsonLabels, FindsASpecialByteAtEachPlaceOfAText) {
  Row<2> reused;
  for (const std::size_t size : std::array<std::size_t, 8>{1, 15, 16, 17, 31, 32, 33, 65}) {
    for (std::size_t at = 0; at < size; ++at) {
      for (const char* special : {"\"", "\\", "\x1f", "é", " !#"}) {
        const Row<2> row{1, std::string(size, 'x').replace(at, 1, special), {}, 2};
        const nlohmann::json expected{
            {"n", 1}, {"text", row.text}, {"small", nullptr}, {kLongName, 2}};
        ASSERT_EQ(text_of(row), expected.dump());
        expect_like_nlohmann(expected.dump(), reused);
      }
    }
  }
}

struct Shared {
  std::int64_t id = 0;
};
BOOST_DESCRIBE_STRUCT(Shared, (), (id))
struct Named : virtual Shared {
  std::string name;
};
BOOST_DESCRIBE_STRUCT(Named, (Shared), (name))
struct Padded : Named {
  std::array<std::int64_t, 4> padding = {};
};

TEST(JsonLabels, FindsTheMemberOfAVirtualBaseInEachDerivedType) {
  Named named;
  Padded padded;
  for (int id = 1; id < 5; ++id) {
    const std::string text = R"({"id":)" + std::to_string(id) + R"(,"name":"abcdefgh"})";
    for (Named* object : {&named, static_cast<Named*>(&padded)}) {
      ASSERT_TRUE(JsonSerde<Named>::read_into(text, *object).ok());
      EXPECT_EQ(object->id, id);
      EXPECT_EQ(text_of(*object), text);
    }
  }
}

struct Real {
  double x = 0;
};
BOOST_DESCRIBE_STRUCT(Real, (), (x))

TEST(JsonDigits, WritesDecimalsAndTheirNeighborsLikeNlohmannJson) {
  std::vector<double> numbers{0, 1e-4, 1e-3, 0.5, 1, 9'999'999.99999999, 1e7, 1e11, 1e15};
  std::mt19937_64 random(43);
  for (int i = testing::rounds(10'000, 1'000'000); i > 0; --i) {
    const std::uint64_t digits = random() >> (12 + (random() % 50));
    numbers.push_back(static_cast<double>(digits) / std::pow(10, random() % 11));
  }
  for (int exponent = -12; exponent < 40; ++exponent) {
    numbers.push_back(std::ldexp(1, exponent));
  }
  for (const double number : numbers) {
    for (const double x :
         {number, -number, std::nextafter(number, 0), std::nextafter(number, 1e99)}) {
      ASSERT_EQ(text_of(Real{x}), R"({"x":)" + nlohmann::json(x).dump() + "}");
    }
  }
}

}  // namespace weir::json_labels_test
