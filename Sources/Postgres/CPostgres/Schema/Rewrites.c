// The statements that visit all rows of a table in order to validate or write them.
#include "extension.h"

#include "commands/createas.h"
#include "commands/prepare.h"
#include "rewrite/rewriteHandler.h"
#include "utils/snapmgr.h"

static void check_domains(TupleTableSlot *slot, void **caches, MemoryContext memory) {
    for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++) {
        Oid type = TupleDescAttr(slot->tts_tupleDescriptor, i)->atttypid;
        if (get_typtype(type) == TYPTYPE_DOMAIN)
            domain_check(slot->tts_values[i], slot->tts_isnull[i], type, &caches[i], memory);
    }
}

// Checks all rows against the constraints of their table, for ALTER TABLE. First gives a new column
// its default or generated value, if it has one.
void revisit_rows(Oid oid, AttrNumber new_column) {
    change_table(oid, (MartletChange){.kind = CHANGE_WATCH_ROWS});
    EState *estate = CreateExecutorState();
    ResultRelInfo *target = open_target(oid, estate);
    Relation relation = target->ri_RelationDesc;
    Table *table = open_table(relation);
    void **domains = palloc0(sizeof(void *) * RelationGetDescr(relation)->natts);
    Node *initial = new_column ? build_column_default(relation, new_column) : NULL;
    ExprState *filler = ExecPrepareExpr((Expr *)redirect_functions(initial), estate);
    TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
    // A new column is the last one.
    MartletRef scan = scan_all_rows(table, estate, all_columns(table),
                                    table->description.column_count - (filler != NULL));
    ExprContext *context = GetPerTupleExprContext(estate);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(scan, &row));
        if (!row.cells) break;
        fill_slot(table, &row, slot);
        context->ecxt_scantuple = slot;
        if (filler)
            slot->tts_values[new_column - 1] =
                ExecEvalExpr(filler, context, &slot->tts_isnull[new_column - 1]);
        check_domains(slot, domains, estate->es_query_cxt);
        check_row(target, slot, estate);
        if (!filler || slot->tts_isnull[new_column - 1]) continue;
        int64_t handle;
        require(martlet_scan_keep(scan, &handle));
        write_row(target, slot, handle);
    }
    MemoryContextSwitchTo(outer);
    ExecDropSingleTupleTableSlot(slot);
    close_target(target, estate);
}

// Inserts the rows that it receives.
typedef struct {
    DestReceiver receiver;
    EState *estate;
    ResultRelInfo *target;
    uint64 count;
} Loader;

static bool load_row(TupleTableSlot *slot, DestReceiver *receiver) {
    Loader *loader = (Loader *)receiver;
    ResetPerTupleExprContext(loader->estate);
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(loader->estate));
    check_row(loader->target, slot, loader->estate);
    write_row(loader->target, slot, NO_HANDLE);
    MemoryContextSwitchTo(outer);
    loader->count++;
    return true;
}

static Loader open_loader(Oid table) {
    Loader loader = {.receiver = *None_Receiver, .estate = CreateExecutorState()};
    loader.receiver.receiveSlot = load_row;
    loader.target = open_target(table, loader.estate);
    return loader;
}

Tuplestorestate *take_rows(Oid oid, AttrNumber column, Node *value) {
    change_table(oid, (MartletChange){.kind = CHANGE_PREPARE_REWRITE});
    Relation relation = table_open(oid, NoLock);
    Table *table = open_table(relation);
    TupleDesc converted = CreateTupleDescCopy(RelationGetDescr(relation));
    TupleDescInitEntry(converted, column, NULL, exprType(value), -1, 0);
    Tuplestorestate *rows = tuplestore_begin_heap(false, false, work_mem);
    EState *estate = CreateExecutorState();
    ExprState *expression = ExecPrepareExpr((Expr *)redirect_functions(value), estate);
    ExprContext *context = GetPerTupleExprContext(estate);
    TupleTableSlot *slot = context->ecxt_scantuple =
        MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
    MartletRef scan =
        scan_all_rows(table, estate, all_columns(table), table->description.column_count);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(scan, &row));
        if (!row.cells) break;
        fill_slot(table, &row, slot);
        bool is_null;
        slot->tts_values[column - 1] = ExecEvalExpr(expression, context, &is_null);
        slot->tts_isnull[column - 1] = is_null;
        tuplestore_putvalues(rows, converted, slot->tts_values, slot->tts_isnull);
    }
    MemoryContextSwitchTo(outer);
    ExecDropSingleTupleTableSlot(slot);
    FreeExecutorState(estate);
    table_close(relation, NoLock);
    change_table(oid, (MartletChange){.kind = CHANGE_TRUNCATE});
    return rows;
}

void put_rows(Oid relation, Tuplestorestate *rows) {
    Loader loader = open_loader(relation);
    TupleTableSlot *slot = MakeSingleTupleTableSlot(
        RelationGetDescr(loader.target->ri_RelationDesc), &TTSOpsMinimalTuple);
    while (tuplestore_gettupleslot(rows, true, false, slot)) load_row(slot, &loader.receiver);
    ExecDropSingleTupleTableSlot(slot);
    tuplestore_end(rows);
    close_target(loader.target, loader.estate);
}

static List *columns_for(TupleDesc result, List *names) {
    if (!result)
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("prepared statement is not a SELECT"));
    if (list_length(names) > result->natts)
        ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
                errmsg("too many column names were specified"));
    List *columns = NIL;
    for (int i = 0; i < result->natts; i++) {
        Form_pg_attribute each = TupleDescAttr(result, i);
        char *name = i < list_length(names) ? strVal(list_nth(names, i)) : NameStr(each->attname);
        columns = lappend(columns,
                          makeColumnDef(name, each->atttypid, each->atttypmod, each->attcollation));
    }
    return columns;
}

static void run_query(const Command *command, Query *query, DestReceiver *receiver) {
    if (query->utilityStmt) {
        ParseState *parser = make_parsestate(NULL);
        ExecuteStmt *execute = castNode(ExecuteStmt, query->utilityStmt);
        parser->p_sourcetext = command->text;
        redirect_raw_calls((Node *)execute->params, NULL);
        ExecuteQuery(parser, execute, NULL, command->parameters, receiver, NULL);
        return;
    }
    PlannedStmt *plan =
        pg_plan_query(linitial(QueryRewrite(query)), command->text, 0, command->parameters);
    QueryDesc *run = CreateQueryDesc(plan, command->text, GetActiveSnapshot(), InvalidSnapshot,
                                     receiver, command->parameters, command->environment, 0);
    ExecutorStart(run, 0);
    ExecutorRun(run, ForwardScanDirection, 0, true);
    ExecutorFinish(run);
    ExecutorEnd(run);
    FreeQueryDesc(run);
}

bool handle_create_table_as(const Command *command, CreateTableAsStmt *statement) {
    IntoClause *into = statement->into;
    if (statement->objtype != OBJECT_TABLE || !is_created_in_martlet(into->rel)) return false;
    if (CreateTableAsRelExists(statement)) return true;
    Query *query = castNode(Query, statement->query);
    CreateStmt *create = makeNode(CreateStmt);
    create->relation = into->rel;
    create->oncommit = into->onCommit;
    if (query->utilityStmt) FetchPreparedStatement(((ExecuteStmt *)query->utilityStmt)->name, true);
    create->tableElts = columns_for(query->utilityStmt ? UtilityTupleDescriptor(query->utilityStmt)
                                                       : ExecCleanTypeFromTL(query->targetList),
                                    into->colNames);
    if (!handle_create_table(command, create)) return false;
    if (into->skipData) return true;
    PushCopiedSnapshot(GetActiveSnapshot());
    UpdateActiveSnapshotCommandId();
    Loader loader = open_loader(RangeVarGetRelid(into->rel, NoLock, false));
    run_query(command, query, &loader.receiver);
    close_target(loader.target, loader.estate);
    PopActiveSnapshot();
    if (command->completion) SetQueryCompletion(command->completion, CMDTAG_SELECT, loader.count);
    return true;
}
