// Recognises the BEFORE triggers that cannot tell whether later rows are read and locked already.
//
// The usual trigger sets a column such as updated_at. PostgreSQL takes its function for volatile,
// like one that waits for locks or reads sequences. So the source decides: a *plain* function is in
// PL/pgSQL, and consists of conditions, assignments to NEW, RAISE and RETURN, without a query or a
// volatile call. Any other one only costs requests for each row.
#include "writes.h"

#include "catalog/pg_proc.h"
#include "commands/proclang.h"
#include "common/keywords.h"
#include "optimizer/optimizer.h"
#include "parser/scanner.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

// The number of the token IDENT, which scanner.h guarantees.
#define NAME_TOKEN 258

static bool is_one_of(const char *word, const char *const *words) {
    for (; *words; words++)
        if (strcmp(word, *words) == 0) return true;
    return false;
}

static bool may_be_volatile(const char *name) {
    CatCList *functions = SearchSysCacheList1(PROCNAMEARGSNSP, CStringGetDatum(name));
    bool is_volatile = false;
    for (int i = 0; i < functions->n_members; i++) {
        Form_pg_proc function = (Form_pg_proc)GETSTRUCT(&functions->members[i]->tuple);
        is_volatile |= function->provolatile == PROVOLATILE_VOLATILE &&
                       function->oid != F_CLOCK_TIMESTAMP && function->oid != F_GEN_RANDOM_UUID;
    }
    ReleaseSysCacheList(functions);
    return is_volatile;
}

// The tokens of a source: each word in lower case, and any other token as its character or as "".
static List *words_of(const char *source) {
    // Without keywords, the scanner returns every word as a name.
    static const ScanKeywordList no_keywords = {.max_kw_len = 0};
    core_yy_extra_type state;
    core_yyscan_t scanner = scanner_init(source, &state, &no_keywords, NULL);
    state.escape_string_warning = false;
    List *words = NIL;
    core_YYSTYPE value;
    int location;
    for (int token; (token = core_yylex(&value, &location, scanner));)
        words = lappend(words, token == NAME_TOKEN ? value.str
                                                   : psprintf("%c", token <= CHAR_MAX ? token : 0));
    scanner_finish(scanner);
    return words;
}

static bool is_plain_source(const char *source) {
    static const char *const separators[] = {";", "begin", "then", "else", NULL};
    static const char *const statements[] = {"begin", "end",   "if",     "elsif", "else",
                                             "new",   "raise", "return", NULL};
    static const char *const queries[] = {"select", "table", NULL};
    const char *previous = ";";
    int depth = 0;
    ListCell *cell;
    foreach (cell, words_of(source)) {
        const char *word = lfirst(cell);
        if (is_one_of(previous, separators) && !is_one_of(word, statements)) return false;
        // An expression of PL/pgSQL is a query without SELECT, and may have a FROM clause.
        bool is_from = depth == 0 && !strcmp(word, "from") && strcmp(previous, "distinct");
        if (is_from || is_one_of(word, queries)) return false;
        if (*word == '(' && may_be_volatile(previous)) return false;
        depth += (*word == '(') - (*word == ')');
        previous = word;
    }
    return true;
}

static bool is_plain_function(Oid function) {
    HeapTuple tuple = SearchSysCacheCopy1(PROCOID, function);
    if (((Form_pg_proc)GETSTRUCT(tuple))->prolang != get_language_oid("plpgsql", true))
        return false;
    bool is_null;
    Datum source = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &is_null);
    return is_plain_source(TextDatumGetCString(source));
}

bool has_only_plain_triggers(const ModifyTableState *node) {
    const TriggerDesc *triggers = node->resultRelInfo->ri_TrigDesc;
    for (int i = 0; triggers && i < triggers->numtriggers; i++) {
        const Trigger *trigger = &triggers->triggers[i];
        if (!TRIGGER_FOR_ROW(trigger->tgtype) || !(trigger->tgtype & events_of(node))) continue;
        // The condition of an AFTER trigger is evaluated between the rows too.
        if (trigger->tgqual && contain_volatile_functions(stringToNode(trigger->tgqual)))
            return false;
        if (TRIGGER_FOR_BEFORE(trigger->tgtype) && !is_plain_function(trigger->tgfoid))
            return false;
    }
    return true;
}
