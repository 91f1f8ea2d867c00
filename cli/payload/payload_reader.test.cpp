#include "cli/payload/payload_reader.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace troupe::cli {
namespace {

InputTerms terms_with(std::vector<base::FieldSchema> fields) {
  return {.fields = std::move(fields)};
}
InputTerms place_terms() {
  return terms_with({{"zip_code", "string"}, {"size", "float"}});
}

/// Each payload as JSON, each problem between <>, and each note between ().
std::string read_payloads(const std::string& text, InputTerms terms) {
  std::string seen;
  terms.note = [&](const std::string& note) { seen += "(" + note + ")"; };
  std::istringstream input{text};
  PayloadReader reader{input, std::move(terms)};
  while (const auto next = reader.next(PayloadReader::Wait::yes)) {
    seen += next->ok() ? to_json(**next) : "<" + reader.place() + ": " + next->error().what + ">";
  }
  return seen;
}

void expect_read(const std::string& text, const InputTerms& terms, const std::string& part) {
  const std::string seen = read_payloads(text, terms);
  EXPECT_NE(seen.find(part), std::string::npos) << text.substr(0, 200) << "\ngave " << seen;
}

TEST(PayloadReader, GivesTheSamePayloadsForEachWayToSaveThem) {
  const std::string expected = R"({"zip_code":"007","size":1.5}{"zip_code":"é","size":2.5})";
  for (const char* text : {
           "zip_code,size\n007,1.5\né,2.5",
           "\xEF\xBB\xBF\"Zip Code\",\"SIZE\"\r\n\"007\",\"1.5\"\r\n\"é\",\"2.5\"\r\n",
           "sep=;\rzip_code;size;\r007;1,5;\r;;\r\ré;2,5;\r",
           "\nzip_code\tsize\n007\t1.5\nzip_code\tsize\né\t2.5\n",
           "zip_code, size\n007, 1.5\n \"é\", 2.5\n",
           R"([{"zip_code":"007","size":1.5},{"zip_code":"é","size":2.5}])",
           "[\n {\"zip_code\": \"007\",\n \"size\": 1.5},\n {\"zip_code\":\"é\",\"size\":2.5}\n]\n",
           "{\n\"zip_code\":\"007\",\"size\":1.5\n}\n{\n\"zip_code\":\"é\",\"size\":2.5\n}\n",
       }) {
    EXPECT_EQ(read_payloads(text, place_terms()), expected) << text;
  }
  for (const char* title : {"Places\n", "Size\n", "Places,\n,\n", "Made, today\n\n", "#TYPE A\n"}) {
    expect_read(title + std::string{"zip_code,size\n007,1.5\né,2.5"}, place_terms(),
                "as a title)" + expected);
  }
  expect_read("zip_code,Notes,size\n007,x,1.5\né,,2.5", place_terms(), "out: Notes)" + expected);
  expect_read("zip_code,size\n\xE9\x80,2.5", place_terms(), R"(1252){"zip_code":"é€")");
}

TEST(PayloadReader, NamesTheFileTheLineAndTheCause) {
  InputTerms terms = place_terms();
  terms.file = "a.csv";
  for (const auto& [text, part] : std::vector<std::pair<std::string, std::string>>{
           {"zip_code,sise\n1,2", "<a.csv, line 1: the column 'sise' is no field"},
           {"size,Size\n1,2", "line 1: two columns are named 'size'"},
           {"1,2\n3,4", "line 1: '1,2' is neither JSON nor a header"},
           {"1,2\nzip_code,size\n3,4", "line 1: this line may be a title or a message"},
           {"zip_code,size\n\"a\nb\",1\n1,2,5\n", "line 4: cell 3, '5', has no column"},
           {"zip_code,size\n1\n", "line 2: the row has 1 of 2 cells"},
           {"zip_code,size\n\"1,2\n3,4\n", "line 2: a quote in this row is never closed"},
           {"zip_code,size\né,1\n\xE9,2\n", "line 3: the input mixes encodings"},
           {"[\n{},\n{}", "line 3: the array has no end"},
           {"PK\x03\x04", "line 1: the line is not text"}}) {
    expect_read(text, terms, part);
  }
}

TEST(PayloadReader, TakesPlainLinesForOneField) {
  InputTerms terms = terms_with({{"file", "string"}});
  EXPECT_EQ(read_payloads("[1] a,b \n\n\"c\"\n", terms), R"({"file":"[1] a,b "}{"file":"\"c\""})");
  EXPECT_EQ(read_payloads("File\na,b\nfile\n", terms), R"({"file":"a,b"}{"file":"file"})");
  EXPECT_EQ(read_payloads(R"(["a", "b"])", terms), R"({"file":"a"}{"file":"b"})");
  expect_read("a\nfile\nb\n", terms, "<line 1: this line may be a title or a message>");
  expect_read("a\nb,file\nc,d\n", terms, "<line 1: this line may be a title or a message>");
  terms.file = "a.CSV";
  expect_read("name\na\n", terms, "neither JSON nor a header");
  expect_read("Title\nn\n7\n", terms_with({{"n", "int"}}), R"(title){"n":7})");
}

TEST(PayloadReader, GuessesNoTypesForUnknownFields) {
  expect_read("zip,n:int\n007,007\n", {}, R"(NAME:float){"zip":"007","n":7})");
  expect_read("zip,n:int\n", {}, "as text: zip.");
  EXPECT_EQ(read_payloads("zip:string\n10115\n", {}), R"({"zip":"10115"})");
  expect_read("alice\nbob\n", {}, "neither JSON nor a header");
  expect_read("First Name,City\nalice,paris\n", {}, "may be a title or a message");
}

TEST(PayloadReader, KeepsTheMeaningOfJsonLines) {
  EXPECT_EQ(read_payloads("[1,2]\n7\n", {.takes_any_json = true}), "[1,2]7");
  for (const std::string first : {"oops", "{", "{\"a\":"}) {
    const std::string seen =
        read_payloads(first + "\n{\"a\":\"b\"}", terms_with({{"a", "string"}}));
    EXPECT_TRUE(seen.starts_with("<line 1: the payload is not JSON")) << seen;
    EXPECT_TRUE(seen.ends_with(R"(>{"a":"b"})")) << seen;
  }
}

TEST(PayloadReader, LearnsTheFieldsFromTheFirstKey) {
  InputTerms terms{.key = "page"};
  terms.fields_for = [](const std::string& key) -> Checked<KnownFields> {
    EXPECT_EQ(key, "007");
    return terms_with({{"by", "int"}}).fields;
  };
  EXPECT_EQ(read_payloads("By;Page\n2;007\n", terms), R"({"by":2,"page":"007"})");
}

/// A pipe that has this text so far.
struct OpenPipe final : std::streambuf {
  explicit OpenPipe(std::string arrived) : text(std::move(arrived)) {
    setg(text.data(), text.data(), text.data() + text.size());
  }
  int_type underflow() override {
    ADD_FAILURE() << "waits for more than " << text;
    return traits_type::eof();
  }
  std::string text;
};

TEST(PayloadReader, GivesAPayloadBeforeTheNextOneArrives) {
  for (const char* text : {"{\"n\":7}\n", "7\n", "n\n7\n", "[\n{\"n\":7}\n", "{\n\"n\":7\n}\n"}) {
    OpenPipe pipe{text};
    std::istream input{&pipe};
    PayloadReader reader{input, terms_with({{"n", "int"}})};
    const auto first = reader.next(PayloadReader::Wait::yes).value_or(Problem{});
    EXPECT_EQ(to_json(first.value_or(Value{})), R"({"n":7})") << text;
    EXPECT_FALSE(reader.next(PayloadReader::Wait::no).has_value());
  }
}

}  // namespace
}  // namespace troupe::cli
