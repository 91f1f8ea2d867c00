#include "cli/payload/payload_reader.hpp"

#include <gtest/gtest.h>

#include <sstream>

#include "base/random.hpp"

namespace troupe::cli {
namespace {

InputTerms terms_with(std::vector<base::FieldSchema> fields) {
  return {.fields = std::move(fields)};
}
InputTerms place_terms() {
  return terms_with({{"zip_code", "string"}, {"size", "float"}});
}

/// A pipe in which each byte arrives only when its reader waits.
struct SlowestPipe final : std::streambuf {
  explicit SlowestPipe(std::string all) : text(std::move(all)) {}
  int_type underflow() override {
    if (sent == text.size()) {
      return traits_type::eof();
    }
    char* const next = &text[sent++];
    setg(next, next, next + 1);
    return traits_type::to_int_type(*next);
  }
  std::string text;
  std::size_t sent = 0;
};

/// Each payload as JSON, each problem between <>, and each note between ().
std::string read_payloads(std::streambuf&& bytes, InputTerms terms) {
  std::string seen;
  terms.note = [&](const std::string& note) { seen += "(" + note + ")"; };
  terms.note_loss = terms.note;
  std::istream input{&bytes};
  PayloadReader reader{input, std::move(terms)};
  while (const auto next = reader.next(PayloadReader::Wait::yes)) {
    seen += next->ok() ? to_json(**next) : "<" + reader.place() + ": " + next->error().what + ">";
  }
  return seen;
}

bool has_input_problem(const std::string& seen) {
  return seen.find('<') != std::string::npos;
}

/// From a file. A slow pipe must give the same, or fail too.
std::string read_payloads(const std::string& text, const InputTerms& terms) {
  std::string seen = read_payloads(std::stringbuf{text}, terms);
  const std::string piped = read_payloads(SlowestPipe{text}, terms);
  if (!has_input_problem(seen) || !has_input_problem(piped)) {
    EXPECT_EQ(piped, seen) << text;
  }
  return seen;
}

/// The same without the notes.
std::string only_payloads(const std::string& text, const InputTerms& terms) {
  std::string seen = read_payloads(text, terms);
  for (std::size_t at = 0; (at = seen.find('(')) != std::string::npos;) {
    seen.erase(at, seen.find(')', at) - at + 1);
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
  for (const char* title :
       {"Places\n", "Size,large\n\n", "Places,\n,\n", "Made, today\n\n", "#TYPE A\n"}) {
    expect_read(title + std::string{"zip_code,size\n007,1.5\né,2.5"}, place_terms(),
                "as a title)" + expected);
  }
  expect_read("zip_code,Notes,size\n007,x,1.5\né,,2.5", place_terms(), "out: Notes)" + expected);
}

TEST(PayloadReader, ReadsTheEncodingThatIsNamedAndGuessesNone) {
  using namespace std::string_literals;
  InputTerms terms = terms_with({{"city", "string"}});
  const std::string refusal = "the line is not text in UTF-8, so the rest is not read>";
  for (const char* text : {"city\n\xA3\xF3\n", "Rome\n\xA3\n", "{}\n\xA3\n{}", "[\n\"\xC5"}) {
    EXPECT_EQ(read_payloads(text, terms), "<line 2: " + refusal);
  }
  EXPECT_EQ(read_payloads("a\0\n\0"s, terms), "<line 1: " + refusal);
  EXPECT_EQ(read_payloads("\xFF\xFE\x41\x01\n\0"s, terms), R"({"city":"Ł"})");
  terms.options.encoding = "windows-1250";
  for (const char* text : {"city\n\xA3\xF3", "\xA3\xF3\n", "{\"city\":\"\xA3\xF3\"}"}) {
    EXPECT_EQ(read_payloads(text, terms), R"({"city":"Łó"})");
  }
}

TEST(PayloadReader, StopsAtADoubtButNotAtABadCell) {
  const InputTerms terms = terms_with({{"n", "float"}, {"at", "time"}, {"who", "string"}});
  const std::string above = "who,n,at\na,1,\nb,2,\n";
  for (const char* row : {"Total,3,", "c,\"1,234\",", "c,1,01/02/2027"}) {
    const std::string seen = read_payloads(above + row + "\nd,9,\n", terms);
    EXPECT_TRUE(seen.contains(R"("n":2.0}<line 4: )") && seen.ends_with('>')) << seen;
  }
  expect_read(above + "c,x,\nd,9,\n", terms, R"(>{"who":"d")");
  EXPECT_EQ(read_payloads("who,n\n,kg\na,1\n", terms), "<line 2: n: expected float, got 'kg'>");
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
           {"zip_code,size\né,1\n\xE9,2\n", "a.csv, line 3: the line is not text in UTF-8"},
           {"Size\nzip_code,size\n1,2", "line 2: the first row has more cells than the header"},
           {"[\n{},\n{}", "line 3: the array has no end"},
           {std::string{"PK\x03\x04\x14\0", 6}, "line 1: the line is not text"}}) {
    expect_read(text, terms, part);
  }
}

TEST(PayloadReader, TakesPlainLinesForOneField) {
  InputTerms terms = terms_with({{"file", "string"}});
  EXPECT_EQ(read_payloads("[1] a \n\nb\n\"c,\"\n", terms),
            R"({"file":"[1] a "}{"file":"b"}{"file":"\"c,\""})");
  EXPECT_EQ(only_payloads("File\na,b\nfile\n", terms), R"({"file":"a,b"}{"file":"file"})");
  EXPECT_EQ(read_payloads(R"(["a", "b"])", terms), R"({"file":"a"}{"file":"b"})");
  expect_read("a\nfile\nb\n", terms, "<line 1: this line may be a title or a message>");
  expect_read("a\nb,file\nc,d\n", terms, "<line 1: this line may be a title or a message>");
  terms.file = "a.CSV";
  expect_read("name\na\n", terms, "neither JSON nor a header");
  terms.fields = terms_with({{"n", "int"}}).fields;
  expect_read("Title\nn\n7\n", terms, R"(title){"n":7})");
}

TEST(PayloadReader, GuessesNoTypesForUnknownFields) {
  expect_read("zip,n:int\n007,007\n", {}, R"(NAME:float){"zip":"007","n":7})");
  expect_read("zip,n:int\n", {}, "as text: zip.");
  EXPECT_EQ(read_payloads("zip:string\n10115\n", {}), R"({"zip":"10115"})");
  expect_read("alice\nbob\n", {}, "neither JSON nor a header");
  expect_read("a.jpg,12\nb.jpg,13\n", {}, "neither JSON nor a header");
  expect_read("a.jpg\nb, c.jpg\nd, e.jpg\n", {}, "neither JSON nor a header");
  EXPECT_EQ(read_payloads("f:string\na,b\n", {}), R"({"f":"a,b"})");
}

TEST(PayloadReader, TakesAnyTextForTheNameOfAColumn) {
  for (const auto& [text, payloads] : std::vector<std::pair<std::string, std::string>>{
           {"First Name,City\n\nAda,Rome\n", R"({"First Name":"Ada","City":"Rome"})"},
           {"e-mail,user.id:int,-\na,1,b\n", R"({"e-mail":"a","user.id":1,"-":"b"})"},
           {"Name;\"Price, net\"\na;1\n", R"({"Name":"a","Price, net":"1"})"},
           {"sep=;\nName;Price, net\na;1\n", R"({"Name":"a","Price, net":"1"})"},
           {",\nUser Name,Team\n\nada,sales\n", R"({"User Name":"ada","Team":"sales"})"},
           {"a,\"b\nc\"\n1,2\n", R"({"a":"1","b\nc":"2"})"},
           {",a b\n0,x\n1,y\n", R"({"a b":"x"}{"a b":"y"})"},
           {"\"\",\"a\"\n\"x\",\"y\"\n", R"({"a":"y"})"}}) {
    EXPECT_EQ(only_payloads(text, {}), payloads);
    EXPECT_EQ(only_payloads(text, {.file = "a.csv"}), payloads);
  }
  const InputTerms csv{.options = {InputFormat::csv}};
  EXPECT_EQ(only_payloads("{id},2027\na,1\n", csv), R"({"{id}":"a","2027":"1"})");
  EXPECT_EQ(only_payloads("Name\n\nAda\n", csv), R"({"Name":"Ada"})");
  expect_read(",zip_code,size\n0,a,1.5\n", place_terms(), R"(index){"zip_code":"a","size":1.5})");
}

TEST(PayloadReader, LooksForNoHeaderWithinAQuotedCell) {
  for (const std::string text : {"Hi\n\nred, green, blue\na, b, c", "Hi\n{}\n", "Hi\nsep=;\n"}) {
    const std::string json = to_json(Value{text});
    EXPECT_EQ(only_payloads("a b,c\n1,\"" + text + "\"\n", {}), R"({"a b":"1","c":)" + json + "}");
    EXPECT_EQ(only_payloads("c\n\"" + text + "\"\n", {.file = "a.csv"}), R"({"c":)" + json + "}");
  }
}

TEST(PayloadReader, TakesNoRowOfFilesForAHeader) {
  for (const char* text : {"a.jpg,a.png\nb.jpg,b.png\n", "Ada,s3://in/a\nBob,s3://in/b\n"}) {
    expect_read(text, {}, "neither JSON nor a header");
    expect_read(text, {.file = "a.csv"}, "neither JSON nor a header");
    EXPECT_FALSE(has_input_problem(read_payloads(text, {.options = {InputFormat::csv}})));
  }
}

TEST(PayloadReader, RefusesNumbersOfRowsThatHaveNoColumn) {
  const std::string header = "\"a\",\"b\"\n";
  EXPECT_TRUE(only_payloads(header + R"("1","x","")", {}).starts_with("<line 2: the first row"));
  EXPECT_TRUE(only_payloads(header + R"("37","x",2)", {}).starts_with("<line 2: cell 3"));
  EXPECT_EQ(only_payloads(header + R"("1","x",)", {}), R"({"a":"1","b":"x"})");
}

TEST(PayloadReader, PassesATitleAboveUnknownFieldsOnlyWhenItIsTold) {
  for (const std::string title :
       {"Export of March\n\n", "Export of March,\n,\n", "Places\n\n", "Sales, March 2027\n\n",
        "Exported:,today\n\n", "# made by Ada, do not edit\n# today\n", "a;b,c\n\n"}) {
    const std::string text = title + "a,b\nx,y\n";
    const std::string seen = only_payloads(text, {.file = "a.csv"});
    EXPECT_TRUE(seen.starts_with('<') && !seen.contains('{')) << seen;
    EXPECT_EQ(only_payloads(text, {.options = {.skipped_lines = 2}}), R"({"a":"x","b":"y"})");
  }
  expect_read("a\n{}\n{x\n", {.options = {.skipped_lines = 1}}, "{}<line 3: ");
}

TEST(PayloadReader, GuessesNothingAboutAFormThatIsNamed) {
  using namespace std::string_literals;
  const auto named = [](InputFormat format) {
    InputTerms terms = terms_with({{"f", "string"}});
    terms.options.format = format;
    return terms;
  };
  EXPECT_EQ(read_payloads("{}\nf\r\n\na,b", named(InputFormat::lines)),
            R"({"f":"{}"}{"f":"f"}{"f":"a,b"})");
  EXPECT_EQ(read_payloads(" \0a\r\n\0\0f"s, named(InputFormat::nul)),
            R"({"f":" "}{"f":"a\r\n"}{"f":"f"})");
  EXPECT_EQ(read_payloads("f\n{}\n", named(InputFormat::csv)), R"({"f":"{}"})");
  expect_read("a\nb\n", named(InputFormat::nul), "no zero byte at its end, so");
  expect_read("\xE9\n", named(InputFormat::lines), "<line 1: the line is not text in UTF-8");
  expect_read("name,size\na,1\n", named(InputFormat::csv), "is no header>");
  expect_read("f\na\n", named(InputFormat::json), "<line 1: the payload is not JSON");
  EXPECT_EQ(only_payloads("a,b,c\td\n1,2,3\t4\n", {.options = {InputFormat::tsv}}),
            R"({"a,b,c":"1,2,3","d":"4"})");
  EXPECT_EQ(read_payloads("7\n", {.options = {InputFormat::lines, "n:int"}}), R"({"n":7})");
  expect_read("\xE9", {.options = {InputFormat::nul, "f"}}, "this name is not in UTF-8>");
  expect_read("7\n", {.options = {InputFormat::lines}}, "which field this fills>");
}

TEST(PayloadReader, SendsNothingOfPlainLinesThatMayBeSomethingElse) {
  const InputTerms terms = terms_with({{"file", "string"}});
  for (const char* text : {"filename,size\na,1\n", "Title\n\nname;size\n", "\"a.jpg\"\n",
                           "oops\n{\"file\":\"a\"}\n"}) {
    const std::string seen = read_payloads(text, terms);
    EXPECT_TRUE(seen.starts_with('<') && seen.ends_with("a row or JSON>")) << seen;
  }
}

TEST(PayloadReader, NeverSucceedsWithOtherPayloadsFromASlowPipe) {
  const InputTerms one = terms_with({{"size", "string"}});
  for (const std::string above : {"sep=;\n", "Export of March\nBy Ada\n\n"}) {
    EXPECT_TRUE(
        read_payloads(std::stringbuf{above + "size;b\nx;y\n"}, one).ends_with(R"(b){"size":"x"})"));
  }
  const std::vector<std::string> lines{"",      "sep=;",   "A title", "size", "zip_code,size",
                                       "a b,c", "a;b c;d", "1,2",     "7",    "a.jpg",
                                       "{}",    ",size",   "a,\"b",   "c\""};
  base::Random random{1};
  for (int round = 0; round < 1000; ++round) {
    std::string text;
    for (int count = 0; count <= round % 5; ++count) {
      text += lines[random.next() % lines.size()] + "\n";
    }
    for (const InputTerms& terms :
         {one, place_terms(), InputTerms{}, InputTerms{.file = "a.csv"}}) {
      if (const auto piped = read_payloads(SlowestPipe{text}, terms); !has_input_problem(piped)) {
        ASSERT_EQ(piped, read_payloads(std::stringbuf{text}, terms)) << text;
      }
    }
  }
}

TEST(PayloadReader, KeepsTheMeaningOfJsonLines) {
  EXPECT_EQ(read_payloads("[1,2]\n7\n", {.takes_any_json = true}), "[1,2]7");
  for (const std::string first : {"{oops", "{\"a\":"}) {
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

TEST(PayloadReader, HoldsBackNoLineOfAList) {
  using namespace std::string_literals;
  InputTerms terms = terms_with({{"f", "string"}});
  for (const auto format : {InputFormat::detected, InputFormat::lines, InputFormat::nul}) {
    terms.options.format = format;
    OpenPipe pipe{format == InputFormat::nul ? "a\0"s : "Good morning\n"};
    std::istream input{&pipe};
    EXPECT_TRUE(
        PayloadReader(input, terms).next(PayloadReader::Wait::yes).value_or(Problem{}).ok());
  }
}

TEST(PayloadReader, TakesAHeaderThatBeginsWithAMark) {
  EXPECT_EQ(only_payloads("#name,city\nAda,Rome\n", {}), R"({"#name":"Ada","city":"Rome"})");
  EXPECT_EQ(only_payloads("#,name\n1,Ada\n", {}), R"({"#":"1","name":"Ada"})");
  EXPECT_EQ(only_payloads("\"# a b\", c\nx,y\n", {}), R"({"# a b":"x","c":"y"})");
}

}  // namespace
}  // namespace troupe::cli
