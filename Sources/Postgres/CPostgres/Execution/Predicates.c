// Evaluates the predicates of partial indexes for Swift, so that writes, builds and checks agree.
//
// An error must not cross Swift's frames. It is kept here, and raised again when they have ended.
#include "extension.h"

typedef struct {
    const char *schema, *name, *text;
    Table *table;
    ExprState *conditions;
    ExprContext *context;
} Predicate;

// The predicates that this transaction has compiled, and their memory.
static List *predicates;
static MemoryContext memory;
static ErrorData *predicate_error;

void forget_predicates(void) {
    predicates = NIL;
    predicate_error = NULL;
    if (memory) MemoryContextReset(memory);
}

static Predicate *compile(const char *schema, const char *name, const char *text) {
    ListCell *cell;
    foreach (cell, predicates) {
        Predicate *known = lfirst(cell);
        if (strcmp(known->text, text) == 0 && strcmp(known->name, name) == 0 &&
            strcmp(known->schema, schema) == 0)
            return known;
    }
    if (!memory)
        memory = AllocSetContextCreate(TopMemoryContext, "Martlet indexes", ALLOCSET_DEFAULT_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(memory);
    Relation relation = table_open(table_described_as(schema, name), AccessShareLock);
    List *conditions = read_predicate(RelationGetRelid(relation), text, 1);
    Predicate *new = palloc(sizeof(Predicate));
    *new = (Predicate){pstrdup(schema), pstrdup(name), pstrdup(text), open_table(relation),
                       ExecInitQual(conditions, NULL), CreateStandaloneExprContext()};
    new->context->ecxt_scantuple =
        MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(relation)), &TTSOpsVirtual);
    table_close(relation, NoLock);
    predicates = lappend(predicates, new);
    MemoryContextSwitchTo(outer);
    return new;
}

static bool evaluate(const Predicate *predicate, const MartletCell *cells, int count) {
    if (count != predicate->table->description.column_count)
        elog(ERROR, "a row of table \"%s\" has %d columns", predicate->name, count);
    ExprContext *context = predicate->context;
    ResetExprContext(context);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    TupleTableSlot *slot = ExecStoreAllNullTuple(context->ecxt_scantuple);
    for (int i = 0; i < count; i++) {
        const Column *column = &predicate->table->columns[i];
        if (cells[i].kind == CELL_NULL) continue;
        slot->tts_values[column->number - 1] = datum_of(column, &cells[i]);
        slot->tts_isnull[column->number - 1] = false;
    }
    MemoryContextSwitchTo(outer);
    return ExecQual(predicate->conditions, context);
}

bool martlet_host_test_row(const char *schema, const char *table, const char *predicate,
                           const MartletCell *cells, int count, bool *is_true) {
    MemoryContext context = CurrentMemoryContext;
    if (predicate_error) return false;
    PG_TRY();
    {
        *is_true = evaluate(compile(schema, table, predicate), cells, count);
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        predicate_error = CopyErrorData();
        FlushErrorState();
    }
    PG_END_TRY();
    return !predicate_error;
}

ErrorData *take_predicate_error(void) {
    ErrorData *error = predicate_error;
    predicate_error = NULL;
    return error;
}
