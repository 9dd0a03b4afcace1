"""Two connections add trials to one study in turns."""

import optuna

studies = [
    optuna.create_study(
        storage="postgresql+psycopg://",
        study_name="parabola",
        sampler=optuna.samplers.RandomSampler(seed),
        load_if_exists=True,
    )
    for seed in (1, 2)
]
for turn in range(20):
    studies[turn % 2].optimize(lambda trial: trial.suggest_float("x", -9, 9) ** 2, n_trials=1)
print([(trial.number, trial.value) for trial in studies[0].trials], studies[1].best_params)
