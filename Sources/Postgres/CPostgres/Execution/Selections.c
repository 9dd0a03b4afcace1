// Stores the KeyTests of a scan in its plan, evaluates them, and explains them.
#include "plans.h"

#include "utils/array.h"
#include "utils/date.h"
#include "utils/datetime.h"

// The integers of one test in a plan.
enum { KEY_ELEMENT, KEY_TEST, KEY_IS_LIST, KEY_CONVERSION, KEY_WIDTH, KEY_MEMBERS };

// The offset of a time zone is below a day, and PostgreSQL expects two days between its changes.
#define ZONE_DAYS 2

List *flatten_key_tests(List *tests, List **values) {
    List *numbers = NIL;
    ListCell *cell;
    foreach (cell, tests) {
        const KeyTest *test = lfirst(cell);
        numbers = list_concat(numbers, list_make5_int(test->element, test->test, test->is_list,
                                                      test->conversion, list_length(test->values)));
        *values = list_concat(*values, test->values);
    }
    return numbers;
}

List *key_tests_of(const ForeignScan *plan) {
    List *numbers = planned_key_tests(plan), *tests = NIL;
    for (int i = 0, next = 0; i < list_length(numbers); i += KEY_MEMBERS) {
        KeyTest *test = palloc(sizeof(KeyTest));
        *test = (KeyTest){list_nth_int(numbers, i + KEY_ELEMENT),
                          list_nth_int(numbers, i + KEY_TEST),
                          list_nth_int(numbers, i + KEY_IS_LIST),
                          list_nth_int(numbers, i + KEY_CONVERSION), NIL};
        while (list_length(test->values) < list_nth_int(numbers, i + KEY_WIDTH))
            test->values = lappend(test->values, list_nth(plan->fdw_exprs, next++));
        tests = lappend(tests, test);
    }
    return tests;
}

bool has_unique_values(const MartletPath *path, List *tests) {
    ListCell *cell;
    foreach (cell, path->has_null_rows ? tests : NIL)
        if (((KeyTest *)lfirst(cell))->test == TEST_NULL) return false;
    return path->is_unique;
}

// The range of column values that may equal a given value of another type. Column values below the
// range are less than the given value, and those above it are greater.
typedef struct {
    int64 low, high;
} Span;

static Span span_of(Timestamp converted, int overflow) {
    return overflow > 0   ? (Span){END_TIMESTAMP - 1, DT_NOEND}
           : overflow < 0 ? (Span){DT_NOBEGIN, MIN_TIMESTAMP}
                          : (Span){converted, converted};
}

// PostgreSQL compares a local time by converting it, which does not keep the order where the zone
// skips an hour. So the span covers each offset that the zone has around this instant.
static Span local_span(TimestampTz instant) {
    if (TIMESTAMP_NOT_FINITE(instant)) return (Span){instant, instant};
    Span span = {DT_NOEND, DT_NOBEGIN};
    for (int days = -ZONE_DAYS; days <= ZONE_DAYS; days++) {
        struct pg_tm fields;
        fsec_t fraction;
        int seconds_west;
        if (timestamp2tm(instant + days * USECS_PER_DAY, &seconds_west, &fields, &fraction, NULL,
                         NULL) != 0)
            return (Span){DT_NOBEGIN, DT_NOEND};
        span.low = Min(span.low, instant - seconds_west * USECS_PER_SEC);
        span.high = Max(span.high, instant - seconds_west * USECS_PER_SEC);
    }
    return span;
}

static int64 day_of(Timestamp time) {
    return TIMESTAMP_NOT_FINITE(time) ? time : time / USECS_PER_DAY - (time % USECS_PER_DAY < 0);
}

static Span convert_time(Oid target, Oid type, Datum value) {
    int overflow = 0;
    Timestamp time;
    if (type == DATEOID) {
        time = target == TIMESTAMPOID
                   ? date2timestamp_opt_overflow(DatumGetDateADT(value), &overflow)
                   : date2timestamptz_opt_overflow(DatumGetDateADT(value), &overflow);
    } else if (target == TIMESTAMPTZOID) {
        time = timestamp2timestamptz_opt_overflow(DatumGetTimestamp(value), &overflow);
    } else {
        time = DatumGetTimestamp(value);
    }
    Span span = type == TIMESTAMPTZOID ? local_span(time) : span_of(time, overflow);
    return target == DATEOID ? (Span){day_of(span.low), day_of(span.high)} : span;
}

// TEST_BETWEEN fills two cells.
static void convert(const KeyTest *test, Oid type, Datum value, MartletCell *cells) {
    type = getBaseType(type);
    if (type == NAMEOID) {
        cells[0] = condition_cell(TEXTOID, CStringGetTextDatum(DatumGetCString(value)), false);
    } else if (type == FLOAT4OID) {
        cells[0] = condition_cell(FLOAT8OID, Float8GetDatum(DatumGetFloat4(value)), false);
    } else if (type == FLOAT8OID) {
        cells[0] = condition_cell(FLOAT4OID, Float4GetDatum(DatumGetFloat8(value)), false);
    } else {
        Span span = convert_time(test->conversion, type, value);
        cells[0] = (MartletCell){.kind = CELL_INTEGER,
                                 .integer = test->test == TEST_AT_MOST ? span.high : span.low};
        if (test->test == TEST_BETWEEN)
            cells[1] = (MartletCell){.kind = CELL_INTEGER, .integer = span.high};
    }
}

static void set_cells(const KeyTest *test, bool is_last, Oid type, Datum value, bool is_null,
                      MartletCell *cells) {
    if (is_null) return;
    if (is_last && OidIsValid(test->conversion))
        convert(test, type, value, cells);
    else
        cells[0] = condition_cell(type, value, false);
}

static void set_alternatives(const KeyTest *test, ArrayType *array, MartletKeyCondition *result) {
    result->count = ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array));
    MartletCell *cells = palloc0(sizeof(MartletCell) * result->count * result->width);
    result->values = cells;
    ArrayIterator elements = array_create_iterator(array, 0, NULL);
    Datum value;
    for (bool is_null; array_iterate(elements, &value, &is_null); cells += result->width) {
        CHECK_FOR_INTERRUPTS();
        set_cells(test, true, ARR_ELEMTYPE(array), value, is_null, cells);
    }
}

MartletSelection evaluate_selection(List *tests, uint32 unordered, List *values,
                                    ExprContext *context) {
    MartletKeyCondition *conditions = palloc(sizeof(MartletKeyCondition) * list_length(tests));
    int next = 0;
    ListCell *cell;
    foreach (cell, tests) {
        const KeyTest *test = lfirst(cell);
        int count = list_length(test->values), width = count + (test->test == TEST_BETWEEN);
        MartletCell *cells = palloc0(sizeof(MartletCell) * width);
        MartletKeyCondition *condition = &conditions[foreach_current_index(cell)];
        *condition = (MartletKeyCondition){test->element, test->test, cells, width, 1};
        for (int i = 0; i < count; i++) {
            ExprState *expression = list_nth(values, next++);
            bool is_null;
            Datum value = ExecEvalExpr(expression, context, &is_null);
            if (test->is_list && !is_null)
                set_alternatives(test, DatumGetArrayTypeP(value), condition);
            else
                set_cells(test, i == count - 1, exprType((Node *)expression->expr), value, is_null,
                          cells + i);
        }
    }
    return (MartletSelection){conditions, list_length(tests), unordered};
}

void explain_selection(const ForeignScan *plan, const Table *table, ExplainState *es) {
    const MartletPath *path = &table->description.paths[planned(plan, PLAN_PATH)];
    StringInfo text = makeStringInfo();
    ListCell *cell;
    foreach (cell, key_tests_of(plan)) {
        const KeyTest *test = lfirst(cell);
        int width = list_length(test->values);
        if (text->len) appendStringInfoString(text, " AND ");
        for (int i = 0; i < Max(width, 1); i++) {
            int element = test->element + i;
            const char *name =
                path->clauses.encodings.count > 0
                    ? path->clauses.expressions.texts[element]
                    : quote_identifier(table->description.columns[path->columns[element]].name);
            appendStringInfo(text, "%s%s", i ? ", " : width > 1 ? "(" : "", name);
        }
        appendStringInfo(text, "%s %s%s", width > 1 ? ")" : "", symbol_of(test->test),
                         test->is_list ? " ANY" : "");
        bool is_enclosed = width > 1 || test->is_list;
        for (int i = 0; i < width; i++)
            appendStringInfo(text, "%s%s", i ? ", " : is_enclosed ? " (" : " ",
                             value_for_explain(list_nth(test->values, i)));
        if (is_enclosed) appendStringInfoChar(text, ')');
    }
    if (text->len) ExplainPropertyText("Martlet Cond", text->data, es);
}
