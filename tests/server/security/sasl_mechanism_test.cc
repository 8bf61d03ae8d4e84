#include "log/server/security/sasl_mechanism.h"

#include "tests/server/net/served_log.h"

#include <gmock/gmock.h>

#include <sys/stat.h>

namespace weir::log::sasl_mechanism_test {

// The example of RFC 7677, section 3: user "user", password "pencil".
constexpr const char* kServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr const char* kClientFirst = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
constexpr const char* kSalt = "W22ZaJ0SNY7soEsUEjb6gQ==";
constexpr const char* kNonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr const char* kProof = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

class Sasl : public ::testing::Test {
 protected:
  Sasl() {
    const auto verifier = [](ScramHash hash) {
      return ScramVerifier::derive(hash, "pencil", from_base64(kSalt).value()).to_string();
    };
    write(fmt::format("user {} {}\n", verifier(ScramHash::kSha256), verifier(ScramHash::kSha512)));
  }
  void write(const std::string& text) {
    ASSERT_TRUE(replace_file_unsynced(posix_file_system(), file_, text).ok());
  }
  // The last challenge, or "refused".
  std::string exchange(const char* name, const std::vector<std::string>& tokens) {
    const auto mechanism = SaslMechanism::create(name, users_, kServerNonce);
    std::string last;
    for (const std::string& token : tokens) {
      const Result<SaslChallenge> challenge = mechanism->respond(token);
      if (!challenge.ok()) {
        return "refused";
      }
      last = challenge->user ? fmt::format("{} {}", *challenge->user, challenge->token)
                             : challenge->token;
    }
    return last;
  }
  bool accepts(const char* user, const char* password, const char* acting_as = "") {
    return exchange("PLAIN", {fmt::format("{1}{0}{2}{0}{3}", '\0', acting_as, user, password)}) !=
           "refused";
  }

  net_testing::ScratchDirectory scratch_;
  const std::string file_ = scratch_.path("users");
  UserStore users_{posix_file_system(), file_};
};

TEST_F(Sasl, ScramFollowsRfc7677) {
  EXPECT_EQ(exchange("SCRAM-SHA-256", {kClientFirst}),
            fmt::format("r={},s={},i=4096", kNonce, kSalt));
  EXPECT_EQ(
      exchange("SCRAM-SHA-256", {kClientFirst, fmt::format("c=biws,r={},p={}", kNonce, kProof)}),
      "user v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

// The proof and signature were computed with Python's hashlib and hmac.
TEST_F(Sasl, ScramSha512AcceptsTheDoubledNonceOfOldLibrdkafka) {
  const std::string last = fmt::format(
      "c=biws,r=rOprNGfwEbeRWgbNEkqO{},p={}", kNonce,
      "mLk+nfoGC4KOF0U3zRDobdJzHj/MyKMN7LaxdPbQe3qgA2R8nIXG6kDGFO3Z8WEbrC6l3bligKBcfJlbxSWu2A==");
  EXPECT_EQ(
      exchange("SCRAM-SHA-512", {kClientFirst, last}),
      "user "
      "v=jPdtk+4JC7BFONtAkmIeoACk/KoLgscar3qmdd8REJ60o+ZndAzGpW//vbcexDvWOUoZtNo9DMlIkMIY+8XWfQ==");
}

TEST_F(Sasl, ScramRefusesAlteredMessages) {
  for (const char* first : {"", "n,,n=user", "p=tls-unique,,n=user,r=x", "n,a=root,n=user,r=x",
                            "n,,m=x,n=user,r=x", "n,,n=us=er,r=x", "n,,n=user,r="}) {
    EXPECT_EQ(exchange("SCRAM-SHA-256", {first}), "refused") << first;
  }
  for (const std::string& last :
       {std::string(), fmt::format("c=eSws,r={},p={}", kNonce, kProof),
        fmt::format("c=biws,r=x{},p={}", kNonce, kProof), fmt::format("c=biws,r={},p=", kNonce),
        fmt::format("c=biws,r={},p=e{}", kNonce, std::string_view(kProof).substr(1))}) {
    EXPECT_EQ(exchange("SCRAM-SHA-256", {kClientFirst, last}), "refused") << last;
  }
}

TEST_F(Sasl, ScramChallengesAnUnknownUserLikeAKnownOne) {
  const std::string challenge = exchange("SCRAM-SHA-256", {"n,,n=nobody,r=x"});
  EXPECT_THAT(challenge, ::testing::EndsWith(",i=4096"));
  EXPECT_EQ(exchange("SCRAM-SHA-256", {"n,,n=nobody,r=x"}), challenge);
}

TEST_F(Sasl, PlainChecksThePasswordAndTheIdentity) {
  EXPECT_TRUE(accepts("user", "pencil"));
  EXPECT_TRUE(accepts("user", "pencil", "user"));
  EXPECT_FALSE(accepts("user", "pencil", "root"));
  EXPECT_FALSE(accepts("user", "pen"));
  EXPECT_FALSE(accepts("user", ""));
  EXPECT_FALSE(accepts("nobody", "pencil"));
  EXPECT_EQ(exchange("PLAIN", {"user"}), "refused");
}

TEST_F(Sasl, SeesChangesOfTheFile) {
  ASSERT_TRUE(add_user(file_, "alice", "one").ok());
  EXPECT_TRUE(accepts("alice", "one"));
  ASSERT_TRUE(add_user(file_, "alice", "two").ok());
  EXPECT_FALSE(accepts("alice", "one"));
  EXPECT_TRUE(accepts("alice", "two"));
  ASSERT_TRUE(delete_user(file_, "alice").ok());
  EXPECT_FALSE(accepts("alice", "two"));
  EXPECT_THAT(list_users(file_).value(), ::testing::ElementsAre("user"));
  write(read_file(posix_file_system(), file_).value() + "bob secret\n");
  EXPECT_FALSE(accepts("user", "pencil"));
  EXPECT_THAT(list_users(file_).error().message(), ::testing::HasSubstr("users:2 is not"));
}

TEST_F(Sasl, ANewFileIsPrivateAndAnExistingOneKeepsItsMode) {
  const std::string path = scratch_.path("new");
  const auto mode_after_add = [&] {
    EXPECT_TRUE(add_user(path, "alice", "one").ok());
    return static_cast<int>(std::filesystem::status(path).permissions());
  };
  EXPECT_EQ(mode_after_add(), 0600);
  ::chmod(path.c_str(), 0640);
  EXPECT_EQ(mode_after_add(), 0640);
  EXPECT_FALSE(add_user(path, "a\nb", "one").ok());
  EXPECT_FALSE(add_user(path, "alice", "").ok());
}

}  // namespace weir::log::sasl_mechanism_test
