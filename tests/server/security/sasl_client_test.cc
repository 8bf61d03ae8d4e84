#include "log/server/security/sasl_client.h"

#include <gtest/gtest.h>

namespace weir::log::sasl_client_test {

// The example of RFC 7677, section 3.
constexpr std::string_view kServerFirst =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";

std::unique_ptr<SaslClient> rfc_client() {
  return SaslClient::create({"SCRAM-SHA-256", "user", "pencil"}, "rOprNGfwEbeRWgbNEkqO").value();
}

TEST(SaslClient, FollowsTheExampleOfRfc7677) {
  const auto client = rfc_client();
  EXPECT_EQ(client->first_token(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
  EXPECT_EQ(client->respond(kServerFirst).value(),
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
            "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_EQ(client->respond("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").value(),
            std::nullopt);
}

TEST(SaslClient, RefusesAServerThatDoesNotKnowTheUser) {
  const auto client = rfc_client();
  ASSERT_TRUE(client->respond(kServerFirst).ok());
  EXPECT_FALSE(client->respond("v=AAAATRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").ok());
}

TEST(SaslClient, RefusesAForeignNonceAndAWeakOrEndlessDerivation) {
  for (const char* token : {"", "r=other,s=AAAA,i=4096", "r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=1",
                            "r=rOprNGfwEbeRWgbNEkqOx,s=AAAA,i=2000000000"}) {
    EXPECT_FALSE(rfc_client()->respond(token).ok()) << token;
  }
}

}  // namespace weir::log::sasl_client_test
